#include "cluster/backup/host_work.h"

#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/cleanup/cleanup.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/files.h"
#include "base/try.h"
#include "cluster/backup/container_command.h"
#include "cluster/backup/holes.h"
#include "cluster/backup/loaded_volume.h"
#include "cluster/backup/place_file.h"
#include "cluster/backup/save.h"
#include "cluster/drivers/engine/container_api.h"
#include "cluster/drivers/rsync/listing.h"
#include "cluster/targets/open.h"

namespace keelson::backup {
namespace {

using Zeros = restic::Repository::Zeros;

std::string FetchDirectory(const Site& site, const Step& step, const model::VolumeBackup& backup) {
  return site.Scratch(absl::StrCat("runs/", step.order.run, "/", FileNameOf(backup.snapshot)));
}

// restic keeps retrying on a full disk, while the other services of the host cannot write.
absl::Status RestoreWithinRoom(const restic::Repository& repository, const std::string& snapshot,
                               const std::string& directory, const std::optional<std::string>& only,
                               const restic::Control& control, Zeros zeros) {
  KEELSON_TRY(CreatePrivateDirectory(directory));
  bool is_full = false;
  const Cancelled cancelled = [&] {
    is_full |= absl::IsResourceExhausted(rsync::CheckRoom(directory, 0, 0));
    return is_full || control.cancelled();
  };
  absl::Status status =
      repository.Restore(snapshot, directory, only, {control.progress, cancelled}, zeros);
  if (status.ok() || !is_full) return status;
  return absl::ResourceExhaustedError(
      absl::StrCat("the disk of ", directory,
                   " has filled up during the restore; free some space, or use --host"));
}

absl::Status FetchVolume(const restic::Repository& repository, const model::VolumeBackup& backup,
                         const std::string& directory, const restic::Control& control) {
  const restic::Control quiet{.cancelled = control.cancelled};
  KEELSON_TRY_VALUE(size, repository.RestoredSize(backup.snapshot, quiet));
  // restic does not know which zeros were holes. A volume without holes keeps its reserved space.
  const bool had_holes = backup.method != model::BackupMethod::kDump && backup.bytes < size.bytes;
  const bool sparse = had_holes && repository.RestoresHoles();
  RemoveTree(directory);
  KEELSON_TRY(rsync::CheckRoom(directory, sparse ? backup.bytes : size.bytes, size.files));
  KEELSON_TRY(RestoreWithinRoom(repository, backup.snapshot, directory, std::nullopt, control,
                                sparse ? Zeros::kHoles : Zeros::kWritten));
  if (had_holes && !sparse) KEELSON_TRY(DigHoles(directory, control.cancelled));
  return repository.CheckRestored(backup.snapshot, directory, quiet);
}

absl::Status FetchVolumes(const Site& site, const restic::Repository& repository,
                          const restic::Control& control, Step& step) {
  for (const model::OrderedVolume& volume : step.order.volumes) {
    const model::VolumeBackup& backup = volume.backup;
    const std::string directory = FetchDirectory(site, step, backup);
    KEELSON_TRY(FetchVolume(repository, backup, directory, control));
    std::string path = absl::StrCat(directory, "/", backup.entry);
    if (!PathExists(path))
      return absl::DataLossError(absl::StrCat("the backup of ", backup.volume, " has no data"));
    if (backup.method == model::BackupMethod::kDump) {
      path = directory + "/data";
      KEELSON_TRY(rsync::CheckRoom(path, backup.bytes, 0));
      if (mkdir(path.c_str(), 0700) != 0 ||
          chown(path.c_str(), static_cast<uid_t>(backup.uid), static_cast<gid_t>(backup.gid)) !=
              0 ||
          chmod(path.c_str(), static_cast<mode_t>(backup.mode)) != 0)
        return absl::ErrnoToStatus(errno, "can't create " + path);
    }
    step.paths[backup.snapshot] = path;
  }
  return absl::OkStatus();
}

absl::Status FetchFile(const Site& site, const restic::Repository& repository,
                       const restic::Control& control, Step& step) {
  if (step.order.volumes.size() != 1 || !step.order.path)
    return absl::InvalidArgumentError("the order names no file");
  const model::VolumeBackup& backup = step.order.volumes[0].backup;
  const std::string& path = *step.order.path;
  const std::string directory = FetchDirectory(site, step, backup);
  const absl::Status fetched =
      RestoreWithinRoom(repository, backup.snapshot, directory,
                        absl::StrCat(backup.entry, "/", path), control, Zeros::kWritten);
  if (absl::IsNotFound(fetched)) {
    return absl::NotFoundError(absl::StrCat("the backup ", model::BackupName(backup.time),
                                            " has no such file; --path begins at the root of the "
                                            "volume, and --backup selects an earlier backup"));
  }
  KEELSON_TRY(fetched);
  KEELSON_TRY_VALUE(volume, site.PathOf(backup.volume, backup.record));
  const std::string suffix = ".before-" + model::BackupName(absl::ToUnixMillis(absl::Now()));
  KEELSON_TRY_VALUE(placed,
                    PlaceFile(absl::StrCat(directory, "/", backup.entry), volume, path, suffix));
  if (placed == Placed::kReplaced) step.paths[backup.snapshot] = suffix;
  return absl::OkStatus();
}

absl::Status CheckNotKilled(const engine::Docker& docker, const std::string& container) {
  constexpr int kKilled = 128 + SIGKILL;
  const auto stopped = docker.Run(engine::InspectContainer(container));
  if (!stopped.ok() || stopped->exit_code != kKilled) return stopped.status();
  return absl::FailedPreconditionError(
      "the service was killed after the load, so the data may not have reached the volume; raise "
      "its stop_grace_period, or let it receive its stop signal, as with `exec` or `init: true`");
}

absl::Status TryVolumes(const Site& site, const Cancelled& cancelled, Step& step) {
  const std::string& container = step.order.container;
  std::vector<ContainerCommand> commands;
  for (const auto& [backup, rule] : step.order.volumes) {
    commands.insert(commands.begin(),
                    {"the load of " + backup.volume, container, rule.load,
                     absl::StrCat(FetchDirectory(site, step, backup), "/", kDumpEntry)});
    commands.push_back({"the check of " + backup.volume, container, rule.check});
  }
  absl::Status result = AwaitService(site.docker, container, cancelled, &step.output);
  for (ContainerCommand& command : commands) {
    command.cancelled = cancelled;
    if (result.ok() && !command.words.empty())
      result = RunInContainer(site.docker, command, &step.output);
  }

  std::vector<LoadedVolume> loaded;
  for (const auto& [backup, rule] : step.order.volumes) {
    if (!result.ok() || rule.load.empty()) continue;
    const std::string directory = FetchDirectory(site, step, backup);
    loaded.emplace_back(backup, absl::StrCat(directory, "/", kDumpEntry), directory + "/data");
  }
  result.Update(site.docker.Run(engine::StopContainer(container, absl::Hours(1))).status());
  if (!result.ok() || loaded.empty()) return result;
  KEELSON_TRY(CheckNotKilled(site.docker, container));
  for (const LoadedVolume& volume : loaded) KEELSON_TRY(volume.Check());
  return absl::OkStatus();
}

// A killed restic leaves its lock behind. While the caller holds the lock in the store, no other
// agent works on the repository.
absl::Status PrepareRepository(const restic::Repository& repository, const restic::Control& control,
                               Step& step) {
  KEELSON_TRY(repository.Init(control));
  absl::Status loss;
  absl::Status status =
      repository.DespiteOwnLocks([&] { return repository.RepairIndex(&loss, control); }, control);
  // A user who only reads the repository prevents the repair, but not the backup.
  if (absl::IsAborted(status) && !absl::StrContains(status.message(), "locked exclusively"))
    status = repository.CheckIndex(&loss, control);
  if (!loss.ok()) step.loss = std::string(loss.message());
  return status;
}

// A drill must read everything from the target, as a new host would. Only drills have checks.
std::string CacheFor(const Site& site, const model::BackupOrder& order) {
  const bool is_drill =
      order.kind == model::BackupOrder::Kind::kFetch &&
      absl::c_any_of(order.volumes, [](const auto& one) { return !one.rule.check.empty(); });
  return site.Scratch(is_drill ? absl::StrCat("runs/", order.run, "/cache") : "cache");
}

}  // namespace

absl::StatusOr<restic::Repository> HostWork::Open(const std::string& target,
                                                  const model::AppId& app,
                                                  const std::string& cache) const {
  KEELSON_TRY_VALUE(access, targets::OpenApplicationRepository(client_.kv(), target, app.str()));
  return restic::Repository(std::move(access), {.cache_directory = cache});
}

absl::Status HostWork::WithLock(const std::string& target, const model::AppId& app,
                                const std::string& cache, const restic::Control& control,
                                const Locked& work) const {
  constexpr int64_t kLeaseSeconds = 20;
  KEELSON_TRY_VALUE(repository, Open(target, app, cache));
  KEELSON_TRY_VALUE(lease, client_.leases().Grant(kLeaseSeconds));
  const auto keeper = client_.leases().KeepAlive(lease);
  const absl::Cleanup unlock = [&] { client_.leases().Revoke(lease.id).IgnoreError(); };
  const Cancelled cancelled = [&] {
    return !keeper->Lost().ok() || (control.cancelled && control.cancelled());
  };
  const std::string key = absl::StrCat(cluster_keys::kExclusive, "_/backups/", app.str());
  client::Txn txn;
  txn.If(client::Compare::CreateRevision(key).Equals(0))
      .Then(client::Op::Put(key, host_, {.lease = lease.id}));
  absl::Status result = absl::CancelledError("the work was cancelled");
  for (; !cancelled(); absl::SleepFor(absl::Milliseconds(500))) {
    const auto taken = client_.kv().Commit(txn);
    // With permissions, the store refuses this put while another host has the key. A host may claim
    // every free key of that prefix.
    if (absl::IsPermissionDenied(taken.status()) || (taken.ok() && !taken->succeeded)) continue;
    if (!taken.ok()) return taken.status();
    result = work(repository, {control.progress, cancelled});
    break;
  }
  if (result.ok() || keeper->Lost().ok()) return result;
  return absl::UnavailableError("the host lost the store, and with it the lock of the repository");
}

Future<Listing> HostWork::List(std::string target, model::AppId app) {
  return workers_.Run([=, this]() -> absl::StatusOr<Listing> {
    KEELSON_TRY_VALUE(repository, Open(target, app, site_.Scratch("cache")));
    absl::Status skipped;
    const auto snapshots = repository.Snapshots({}, {}, &skipped);
    if (absl::IsNotFound(snapshots.status())) return Listing();
    if (!snapshots.ok()) return snapshots.status();
    return Listing{ReadSnapshots(*snapshots), skipped};
  });
}

Future<Done> HostWork::Remove(std::string target, model::AppId app,
                              std::vector<std::string> snapshots) {
  const Locked remove = [snapshots](const restic::Repository& repository,
                                    const restic::Control& control) {
    if (repository.is_append_only()) return repository.Discard(snapshots, control);
    absl::Status removed =
        repository.DespiteOwnLocks([&] { return repository.Remove(snapshots, control); }, control);
    // A snapshot that is not valid must not count while a user's lock keeps it in the repository.
    if (absl::IsAborted(removed)) repository.Discard(snapshots, control).IgnoreError();
    if (!removed.ok()) return removed;
    const auto prune = [&] {
      const absl::Status cleaned = repository.RemoveDiscarded(control);
      return cleaned.ok() ? repository.Prune(control) : cleaned;
    };
    return repository.DespiteOwnLocks(prune, control);
  };
  return workers_.Run(
      [=, this] { return WithLock(target, app, site_.Scratch("cache"), {}, remove); });
}

Future<Done> HostWork::TagAsPartial(std::string target, model::AppId app, Catalog backups) {
  std::map<int64_t, std::vector<std::string>> by_parts;
  for (const model::VolumeBackup& backup : backups)
    by_parts[backup.parts].push_back(backup.snapshot);
  const Locked tag = [by_parts](const restic::Repository& repository,
                                const restic::Control& control) {
    const auto retag = [&] {
      absl::Status status;
      for (const auto& [parts, ids] : by_parts) {
        status.Update(repository.Retag(ids, absl::StrCat(kPartsTag, "=", parts),
                                       absl::StrCat(kPartialTag, "=", parts), control));
      }
      return status;
    };
    // No release can remove a snapshot from an append-only target.
    return repository.is_append_only() ? absl::OkStatus()
                                       : repository.DespiteOwnLocks(retag, control);
  };
  return workers_.Run([=, this] { return WithLock(target, app, site_.Scratch("cache"), {}, tag); });
}

Future<Done> HostWork::Execute(std::shared_ptr<Step> step) {
  using Kind = model::BackupOrder::Kind;
  const Locked transfer = [this, step](const restic::Repository& repository,
                                       const restic::Control& control) {
    if (step->order.kind == Kind::kFetch) return FetchVolumes(site_, repository, control, *step);
    if (step->order.kind == Kind::kRestoreFile) return FetchFile(site_, repository, control, *step);
    // No container pauses or stops for a target that cannot be opened.
    KEELSON_TRY(PrepareRepository(repository, control, *step));
    return SaveVolumes(site_, repository, control, *step);
  };
  return workers_.Run([this, step, transfer] {
    const restic::Control control{
        [&](const restic::Progress& progress) { step->bytes = progress.bytes; },
        [&] { return step->cancelled.load(); }};
    if (step->order.kind == Kind::kTry) return TryVolumes(site_, control.cancelled, *step);
    return WithLock(step->order.target, step->order.repository, CacheFor(site_, step->order),
                    control, transfer);
  });
}

void HostWork::KeepOnly(const std::set<int64_t>& runs) {
  for (const std::string& name : EntriesOf(site_.Scratch("runs"))) {
    if (int64_t run = 0; absl::SimpleAtoi(name, &run) && runs.contains(run)) continue;
    agent::Detach(workers_.Run([path = site_.Scratch("runs/" + name)] {
      // No reader may take a directory that is half deleted for a whole one.
      const std::string doomed = path + ".old";
      if (rename(path.c_str(), doomed.c_str()) == 0) RemoveTree(doomed);
      return absl::OkStatus();
    }));
  }
}

std::string HostWork::RandomBytes(size_t count) {
  std::string bytes(count, '\0');
  for (size_t filled = 0; filled < count;) {
    const ssize_t got = getrandom(&bytes[filled], count - filled, 0);
    KEELSON_CHECK(got > 0 || errno == EINTR, "the kernel provides random bytes");
    if (got > 0) filled += static_cast<size_t>(got);
  }
  return bytes;
}

}  // namespace keelson::backup
