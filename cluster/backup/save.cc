#include "cluster/backup/save.h"

#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <functional>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "base/disk_shortage.h"
#include "base/files.h"
#include "base/try.h"
#include "cluster/backup/container_command.h"
#include "cluster/backup/quiesce.h"
#include "cluster/backup/spool.h"
#include "cluster/drivers/rsync/copy.h"

namespace keelson::backup {
namespace {

using model::BackupMethod;

struct SavedVolume {
  model::VolumeBackup backup = {};
  model::BackupRule rule = {};
  std::string path = {};
  int64_t inodes = 0;
  std::string stage = {};
  std::optional<rsync::Copy> copy = {};  // Into `stage`.
};
using SavedVolumes = std::vector<SavedVolume>;

absl::Status Measure(const Site& site, SavedVolume& volume) {
  model::VolumeBackup& backup = volume.backup;
  const auto path = site.PathOf(backup.volume, backup.record);
  backup.mode = 0755;
  if (absl::IsUnimplemented(path.status()) && backup.method == BackupMethod::kDump)
    return absl::OkStatus();
  if (!path.ok()) return path.status();
  std::error_code error;
  volume.path = std::filesystem::canonical(*path, error);
  struct stat facts {};
  if (stat(path->c_str(), &facts) != 0 || error)
    return absl::ErrnoToStatus(errno, "can't read " + *path);
  if (model::IsAtOrBelow(site.data_directory, volume.path))
    return absl::FailedPreconditionError(
        backup.volume + " contains the agent's own directory; exclude it in `x-backup`");
  KEELSON_TRY_VALUE(listing, rsync::List(volume.path, rsync::Writers::kRunning));
  backup.mode = facts.st_mode & ALLPERMS;
  backup.uid = facts.st_uid;
  backup.gid = facts.st_gid;
  // A directory that has had many files stays large. LoadedVolume must know that it was empty.
  const bool is_empty_dump = backup.method == BackupMethod::kDump && listing.inodes <= 1;
  backup.bytes = is_empty_dump && !listing.is_file ? 0 : listing.bytes;
  volume.inodes = listing.inodes;
  return absl::OkStatus();
}

// Names each cause once.
absl::Status FailureOf(const Step& step) {
  std::set<std::string> causes;
  for (const auto& [name, result] : step.ended) {
    if (!result.ok()) causes.emplace(result.message());
  }
  return causes.empty() ? absl::OkStatus()
                        : absl::FailedPreconditionError(absl::StrJoin(causes, "; "));
}

class Saver {
 public:
  Saver(const Site& site, const restic::Repository& repository, const restic::Control& control,
        Step& step)
      : site_(site), repository_(repository), control_(control), step_(step) {}

  // Records the result of one volume, so that the others go on. Returns an error if those would
  // fail as well, so that no service stops in vain, or if the trash should make room first.
  absl::Status End(const SavedVolume& volume, const absl::Status& result) const {
    if (absl::IsCancelled(result) || absl::IsUnavailable(result) ||
        absl::IsPermissionDenied(result) || (step_.may_get_room && ShortageOf(result)))
      return result;
    step_.ended[volume.backup.volume].Update(result);
    // The next volume may need the space, but a pause must not wait for the deletion.
    if (!has_ended_) RemoveTree(volume.stage);
    return absl::OkStatus();
  }

  absl::Status Dump(SavedVolume& volume) {
    KEELSON_TRY_VALUE(users, UsersOf(site_, {{volume.backup.volume, volume.path}}));
    const model::ServiceId service{step_.order.repository, volume.rule.service.value_or("")};
    const auto user = absl::c_find_if(users, [&](const engine::Container& container) {
      const auto slot = model::SlotId::Parse(container.Label(engine::kSlotLabel));
      return container.run == engine::Container::Run::kRunning && slot && slot->service == service;
    });
    const std::string name = "the dump of " + volume.backup.volume;
    if (user == users.end())
      return absl::FailedPreconditionError(
          absl::StrCat(name, " needs a running container of ", service.name));
    const restic::Source command = [&](const restic::Sink& sink) {
      std::string output;
      absl::Status status = RunInContainer(
          site_.docker, {name, user->id, volume.rule.dump, std::nullopt, sink, control_.cancelled},
          &output);
      if (!status.ok() && step_.output.empty()) step_.output = std::move(output);
      return status;
    };
    const restic::Source source = std::bind_front(Spool, command, volume.stage);
    volume.backup.entry = kDumpEntry;
    return repository_.BackupStream(kDumpEntry, source, {.tags = TagsOf(volume.backup)}, control_)
        .status();
  }

  // Makes the first local copy, if the volume needs one. Copies refer to this object.
  absl::Status Prepare(SavedVolume& volume) {
    // A snapshot of a project's directory has a second entry, so it needs the stage in any case.
    const bool is_direct = volume.backup.method == BackupMethod::kStop &&
                           volume.backup.record.kind != model::DataKind::kProjectDirectory;
    return is_direct ? absl::OkStatus() : Stage(volume);
  }

  // The volumes are prepared, have one method, and are saved as of one moment.
  absl::Status SaveFiles(SavedVolumes& volumes, BackupMethod method) {
    // A second pass leaves less for the pause.
    KEELSON_TRY(CopyAll(volumes, rsync::Writers::kRunning));
    paths_.clear();
    absl::Duration limit = absl::InfiniteDuration();
    for (const SavedVolume& volume : volumes) {
      if (!IsPending(volume)) continue;
      paths_[volume.backup.volume] = volume.path;
      limit = std::min(limit, volume.rule.max_pause.value_or(limit));
    }
    if (paths_.empty()) return absl::OkStatus();
    KEELSON_TRY_VALUE(users, UsersOf(site_, paths_));
    const QuietWork work = [&](const Cancelled& has_ended) {
      has_ended_ = has_ended;
      const absl::Cleanup reset = [this] { has_ended_ = nullptr; };
      return method == BackupMethod::kStop ? SaveStopped(volumes, users)
                                           : CopyAll(volumes, rsync::Writers::kStopped);
    };
    const absl::Time began = absl::Now();
    absl::Status result = method == BackupMethod::kStop ? WhileStopped(site_, users, work)
                                                        : WhilePaused(site_, users, limit, work);
    if (absl::c_any_of(users, std::mem_fn(&engine::Container::is_active)))
      step_.paused = step_.paused.value_or(0) + absl::ToInt64Milliseconds(absl::Now() - began);
    if (result.ok() && method == BackupMethod::kSnapshot) result = CheckUsers(users);
    for (SavedVolume& volume : volumes) {
      if (result.ok() && volume.copy && IsPending(volume))
        result = End(volume, Upload(volume, volume.stage + "/data").status());
    }
    return result;
  }

 private:
  bool IsPending(const SavedVolume& volume) const {
    return !step_.ended.contains(volume.backup.volume);
  }
  bool IsCancelled() const { return control_.cancelled() || (has_ended_ && has_ended_()); }

  absl::Status CheckUsers(const Users& before) const {
    const auto after = UsersOf(site_, paths_);
    return after.ok() ? CheckNoneStarted(before, *after) : after.status();
  }

  absl::Status Stage(SavedVolume& volume) {
    KEELSON_TRY(CreatePrivateDirectory(volume.stage));
    if (const absl::Status room =
            rsync::CheckRoom(volume.stage, volume.backup.bytes, volume.inodes);
        !room.ok()) {
      const std::string message = absl::StrCat("a snapshot of ", volume.backup.volume,
                                               " needs a local copy: ", room.message(),
                                               "; free some space, or use the method dump or stop");
      const auto shortage = ShortageOf(room);
      return shortage ? ShortageError(*shortage, message) : absl::ResourceExhaustedError(message);
    }
    volume.copy.emplace(rsync::LocalSource(volume.path),
                        rsync::Copy::Options{.target = volume.stage + "/data",
                                             .lock = volume.stage + "/lock",
                                             .progress = [this](int64_t) { return !IsCancelled(); },
                                             .allows_other_writers = true});
    return volume.copy->Pass(rsync::Writers::kRunning);
  }

  absl::Status CopyAll(SavedVolumes& volumes, rsync::Writers writers) const {
    for (SavedVolume& volume : volumes) {
      if (!volume.copy || !IsPending(volume)) continue;
      if (const absl::Status status = volume.copy->Pass(writers); !status.ok()) {
        KEELSON_TRY(End(volume, status));
        continue;
      }
      const std::string deliveries = site_.DeliveriesOf(volume.backup.volume);
      if (writers == rsync::Writers::kRunning || !PathExists(deliveries)) continue;
      std::error_code error;
      std::filesystem::copy_file(deliveries, absl::StrCat(volume.stage, "/", kDeliveriesEntry),
                                 error);
      if (error) return absl::ErrnoToStatus(error.value(), "can't copy " + deliveries);
    }
    return absl::OkStatus();
  }

  absl::Status SaveStopped(SavedVolumes& volumes, const Users& users) const {
    KEELSON_TRY(CopyAll(volumes, rsync::Writers::kStopped));
    for (SavedVolume& volume : volumes) {
      if (volume.copy || !IsPending(volume)) continue;
      const auto saved = Upload(volume, volume.path);
      // Any other failure is the target's, for which the services must not stay stopped.
      if (absl::IsDataLoss(saved.status())) {
        KEELSON_TRY(End(volume, saved.status()));
        continue;
      }
      if (!saved.ok()) return saved.status();
      if (absl::Status quiet = CheckUsers(users); !quiet.ok()) {
        KEELSON_TRY(repository_.Discard({saved->id}));
        return quiet;
      }
    }
    return CheckUsers(users);
  }

  absl::StatusOr<restic::Saved> Upload(SavedVolume& volume,
                                       const std::filesystem::path& path) const {
    volume.backup.entry = path.filename();
    std::vector<std::string> names = {volume.backup.entry};
    if (volume.copy && PathExists(path.parent_path() / kDeliveriesEntry))
      names.emplace_back(kDeliveriesEntry);
    restic::Control control{control_.progress, [this] { return IsCancelled(); }};
    // Without a local copy, the services are stopped now.
    if (!volume.copy) control.max_outage = site_.max_outage_of_stop;
    auto saved =
        repository_.Backup(path.parent_path(), names, {.tags = TagsOf(volume.backup)}, control);
    if (saved.ok() && saved->altered_links > 0 && !step_.loss) {
      step_.loss = absl::StrCat(
          "the backup of ", volume.backup.volume, " has wrong targets for ", saved->altered_links,
          " of its symbolic links, because they are not UTF-8; install restic 0.16 or later");
    }
    return saved;
  }

  const Site& site_;
  const restic::Repository& repository_;
  const restic::Control& control_;
  Step& step_;
  std::map<std::string, std::string> paths_;  // By volume.
  Cancelled has_ended_;                       // Set during a pause or a stop.
};

}  // namespace

absl::Status SaveVolumes(const Site& site, const restic::Repository& repository,
                         const restic::Control& control, Step& step) {
  const std::string stage = site.Scratch("stage/" + FileNameOf(step.order.repository.str()));
  RemoveTree(stage);
  const absl::Cleanup remove = [&stage] { RemoveTree(stage); };
  Saver saver(site, repository, control, step);
  std::map<BackupMethod, SavedVolumes> by_method;
  for (const model::OrderedVolume& ordered : step.order.volumes) {
    if (step.ended.contains(ordered.backup.volume)) continue;
    SavedVolume volume{.backup = ordered.backup,
                       .rule = ordered.rule,
                       .stage = stage + "/" + FileNameOf(ordered.backup.volume)};
    const BackupMethod method = volume.backup.method;
    absl::Status status = Measure(site, volume);
    if (status.ok() && method == BackupMethod::kDump) status = saver.Dump(volume);
    if (status.ok() && method != BackupMethod::kDump) {
      by_method[method].push_back(std::move(volume));
    } else {
      KEELSON_TRY(saver.End(volume, status));
    }
  }
  for (auto& [method, volumes] : by_method) {
    for (SavedVolume& volume : volumes) {
      if (const absl::Status status = saver.Prepare(volume); !status.ok())
        KEELSON_TRY(saver.End(volume, status));
    }
    const absl::Status status = saver.SaveFiles(volumes, method);
    // The services of saved volumes may have failed to start again.
    for (SavedVolume& volume : volumes) KEELSON_TRY(saver.End(volume, status));
  }
  return FailureOf(step);
}

}  // namespace keelson::backup
