#include "cluster/agent/volumes/volumes.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "cluster/agent/mutants.h"
#include "cluster/agent/volumes/trash.h"
#include "cluster/drivers/engine/volume_api.h"
#include "cluster/model/slot_hostname.h"
#include "cluster/model/volume_options.h"

namespace keelson::agent {
namespace {

using model::DataKind;
using model::DataMount;

// Of a volume that replaces the data of another host: the generation that it was created for.
constexpr char kGenerationLabel[] = "keelson.generation";

// Returns the value of that label, if the allocation is to begin such a generation of `name`.
std::optional<std::string> ReplacingGenerationOf(const model::Allocation& allocation,
                                                 const std::string& name,
                                                 const VolumeLedger& ledger) {
  const std::optional<int64_t> pending = ledger.PendingOf(allocation, name);
  const std::optional<model::Volume> known = ledger.Known(name);
  if (!pending || !known || known->removed || known->host == ledger.host()) return std::nullopt;
  return absl::StrCat(*pending);
}

// The engine names its own anonymous volumes so. A host may have thousands of them.
bool IsRandomName(const std::string& name) {
  return name.size() == 64 && std::all_of(name.begin(), name.end(), absl::ascii_isxdigit);
}

bool IsInEngine(const DataMount& mount) {
  return mount.kind == DataKind::kNamedVolume || mount.kind == DataKind::kAnonymousVolume;
}

std::string DigestOfOptions(const engine::Volume& volume) {
  return model::OptionsDigestOf({.driver = volume.driver, .driver_opts = volume.driver_options});
}

absl::Status MissingError(const std::string& name) {
  return absl::FailedPreconditionError(
      absl::StrCat("this host no longer has the data of ", name,
                   "; bring it back, restore a backup with `kvctl volume restore`, or start empty "
                   "with `kvctl up --new-volume ",
                   name, "`"));
}

absl::Status ElsewhereError(const std::string& name, const std::string& host) {
  return absl::FailedPreconditionError(absl::StrCat("the data of ", name, " is on ", host));
}

// The name of an image's volume /a/b is also that of /a_b.
const DataMount* OtherTargetOf(const DataMount& mount, const std::vector<DataMount>& data) {
  const auto found = std::find_if(data.begin(), data.end(), [&mount](const DataMount& other) {
    return other.kind == DataKind::kAnonymousVolume && other.name == mount.name &&
           other.path != mount.path;
  });
  return found != data.end() ? &*found : nullptr;
}

// `taken` has the paths whose data must not be replaced by an empty directory, by volume.
absl::Status PrepareHostPath(Disk& disk, const std::string& path, bool may_create,
                             const std::map<std::string, std::string>& taken) {
  if (disk.Exists(path)) return absl::OkStatus();
  for (const auto& [name, data] : taken) {
    if (model::IsAtOrBelow(path, data) && !disk.Exists(data)) return MissingError(name);
  }
  if (may_create) return disk.MakeDirectory(path, {.mode = 0755});
  return absl::FailedPreconditionError(absl::StrCat("this host has no ", path));
}

// Returns the directories to which users have bound this host's valid volumes, by volume.
std::map<std::string, std::string> BoundDirectoriesOf(const std::vector<engine::Volume>& volumes,
                                                      const VolumeLedger& ledger) {
  std::map<std::string, std::string> directories;
  for (const engine::Volume& volume : volumes) {
    const std::optional<std::string> directory = volume.BoundDirectory();
    const auto known = directory ? ledger.Known(volume.name) : std::nullopt;
    if (known && known->host == ledger.host() && !known->mirror)
      directories[volume.name] = *directory;
  }
  return directories;
}

}  // namespace

std::vector<DataMount> DataOf(const model::Allocation& allocation,
                              const std::vector<std::string>& targets) {
  std::vector<DataMount> data = model::DataOf(allocation);
  for (const std::string& target : targets) {
    if (auto mount = model::ImageVolumeOf(allocation.slot, *allocation.spec, target))
      data.push_back(*std::move(mount));
  }
  std::erase_if(data, [&allocation](const DataMount& mount) {
    return allocation.is_job() &&
           (mount.kind == DataKind::kAnonymousVolume || mount.kind == DataKind::kHostPath);
  });
  return data;
}

std::vector<DataMount> DataOf(const model::Allocation& allocation,
                              const engine::Container& container) {
  std::vector<std::string> targets;
  for (const auto& [target, name] : container.volumes) {
    if (name == model::AnonymousVolumeName(allocation.slot, target)) targets.push_back(target);
  }
  return DataOf(allocation, targets);
}

client::Future<std::vector<std::string>> Volumes::FindHostPaths(
    std::map<std::string, std::string> paths) {
  using MountPoints = std::map<std::string, std::string>;
  const auto look = [disk = &parts_.disk, paths] {
    MountPoints found;
    for (const auto& [name, path] : paths) {
      if (const auto mount_point = disk->MountPointOf(path)) found[name] = *mount_point;
    }
    return absl::StatusOr<MountPoints>(std::move(found));
  };
  KEELSON_AWAIT_VALUE(mount_points, parts_.workers.Run(look));
  std::vector<std::string> names;
  for (const auto& [name, mount_point] : mount_points) {
    if (parts_.ledger.IsOnItsDisk(name, mount_point)) names.push_back(name);
  }
  co_return names;
}

client::Future<bool> Volumes::Exists(const DataMount& mount) {
  if (mount.kind == DataKind::kProjectDirectory)
    co_return parts_.disk.Exists(parts_.files.DataDirectoryOf(mount.name));
  if (mount.kind == DataKind::kHostPath) {
    std::map<std::string, std::string> paths;
    paths[mount.name] = mount.path;
    KEELSON_AWAIT_VALUE(found, FindHostPaths(std::move(paths)));
    co_return !found.empty();
  }
  KEELSON_AWAIT_RESULT(volume, parts_.link.Run(engine::InspectVolume(mount.name)));
  if (!volume.ok() && !absl::IsNotFound(volume.status())) co_return volume.status();
  co_return volume.ok();
}

client::Future<Done> Volumes::Delete(const DataMount& mount) {
  KEELSON_CHECK(mount.ephemeral && IsInEngine(mount),
                "an agent deletes only ephemeral volumes of the engine by itself");
  if (trash_ != nullptr) return trash_->Discard(mount.name, Trash::Cause::kEphemeral, mount.name);
  return parts_.link.Run(engine::RemoveVolume(mount.name));
}

client::Future<Done> Volumes::CheckBoundDirectory(const model::Allocation& allocation,
                                                  std::string name) {
  const auto spec = allocation.volumes.find(name);
  if (spec == allocation.volumes.end() ||
      (spec->second.driver_opts.empty() && !spec->second.external))
    co_return Done();
  KEELSON_AWAIT_VALUE(volume, parts_.link.Run(engine::InspectVolume(name)));
  const std::vector<engine::Volume> only(1, volume);
  const std::map<std::string, std::string> directories = BoundDirectoriesOf(only, parts_.ledger);
  KEELSON_AWAIT_VALUE(found, FindHostPaths(directories));
  if (found.size() == directories.size()) co_return Done();
  co_return absl::FailedPreconditionError(absl::StrCat(
      "the data of ", name, " is not at ", directories.at(name),
      "; mount its disk. If you have moved the files off that disk, give the volume a new `name`"));
}

// The scheduler avoids a host with an outdated copy, but misses one on a disk that was not mounted.
client::Future<Done> Volumes::CheckNotOutdated(const model::Allocation& allocation,
                                               const DataMount& mount) {
  const auto generation = ReplacingGenerationOf(allocation, mount.name, parts_.ledger);
  if (!generation || !IsInEngine(mount) || mount.external || parts_.ledger.MirrorOf(mount.name))
    co_return Done();
  // Each copy of a global service's volume is valid.
  const model::Volume* const entry = parts_.ledger.EntryOf(mount.name);
  if (entry != nullptr && entry->owner.is_global()) co_return Done();
  KEELSON_AWAIT_VALUE(volume, parts_.link.Run(engine::InspectVolume(mount.name)));
  if (volume.labels[kGenerationLabel] == *generation) co_return Done();
  co_return absl::FailedPreconditionError(
      absl::StrCat("this host has an outdated copy of ", mount.name, ", which `kvctl volume rm ",
                   mount.name, " --host ", parts_.ledger.host(), "` removes"));
}

absl::Status Volumes::MayBegin(const std::string& name) {
  const std::optional<std::string> awaited = parts_.ledger.AwaitedHost();
  if (!awaited || kMutantRestoreAwaitsNoHost) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "the store was restored, and ", *awaited, " has not reported yet whether it has ", name,
      "; bring that host back, or remove it with `kvctl node rm`"));
}

client::Future<Done> Volumes::CheckOne(const model::Allocation& allocation, const DataMount& mount,
                                       Purpose purpose) {
  if (parts_.await_moves) KEELSON_AWAIT_OK(parts_.await_moves(mount.name));
  if (trash_ != nullptr) KEELSON_AWAIT_OK(trash_->AwaitUsable(mount.name));
  if (mirror_hooks_.prepare) KEELSON_AWAIT_OK(mirror_hooks_.prepare(allocation, mount));
  KEELSON_AWAIT_VALUE(exists, Exists(mount));
  if (mount.external && !exists) {
    co_return absl::FailedPreconditionError(
        absl::StrCat("this host has no external volume ", mount.name));
  }
  const std::optional<model::Volume> known = parts_.ledger.Known(mount.name);
  if (allocation.slot.is_global()) co_return Done();
  const bool pending = parts_.ledger.PendingOf(allocation, mount.name).has_value();
  const bool is_foreign = known && known->owner.app() != allocation.app();
  if (pending || !known || known->removed) {
    if (purpose == Purpose::kStart) co_return Done();
    if (is_foreign && (!known->removed || (pending && exists && mount.ephemeral))) {
      co_return absl::FailedPreconditionError(
          absl::StrCat(mount.name, " belongs to ", known->owner.app().str(),
                       ", and only that application may replace its data"));
    }
    if (const absl::Status allowed = MayBegin(mount.name); !allowed.ok()) co_return allowed;
    if (pending && known && exists && mount.ephemeral) KEELSON_AWAIT_OK(Delete(mount));
    if (exists && !mount.ephemeral) KEELSON_AWAIT_OK(CheckNotOutdated(allocation, mount));
    co_return Done();
  }
  if (known->host == parts_.ledger.host()) {
    if (exists && !mount.ephemeral) KEELSON_AWAIT_OK(CheckBoundDirectory(allocation, mount.name));
    if (exists || (mount.ephemeral && !is_foreign) || kMutantLostVolumeStartsEmpty)
      co_return Done();
    co_return MissingError(mount.name);
  }
  // An earlier version may have left a container on a second copy. It runs until it is replaced.
  if (purpose == Purpose::kStart && known->adopted) co_return Done();
  co_return ElsewhereError(mount.name, known->host);
}

client::Future<Done> Volumes::Check(const model::Allocation& allocation, const Data& data,
                                    Purpose purpose) {
  for (const DataMount& mount : data) KEELSON_AWAIT_OK(CheckOne(allocation, mount, purpose));
  for (const DataMount& mount : data) {
    const DataMount* const twin = OtherTargetOf(mount, data);
    if (twin == nullptr || purpose != Purpose::kCreate) continue;
    // Targets that share a volume already keep it, so that neither loses its files.
    KEELSON_AWAIT_VALUE(exists, Exists(mount));
    if (exists) continue;
    co_return absl::FailedPreconditionError(
        absl::StrCat(mount.path, " and ", twin->path, " would share the volume ", mount.name,
                     "; list both under the service's `volumes` to keep them apart"));
  }
  co_return Done();
}

client::Future<Done> Volumes::PrepareHostPaths(const model::Allocation& allocation) {
  for (const model::MountSpec& mount : allocation.spec->mounts) {
    if (mount.type != model::MountType::kBind) continue;
    std::map<std::string, std::string> taken = parts_.ledger.HostPaths();
    std::erase_if(taken, [&](const auto& entry) {
      const bool is_of_app = entry.first.starts_with(allocation.app().str() + "/");
      // Check() has ruled on a path that the container owns.
      return !is_of_app || (model::LocalDataOf(mount) && !allocation.is_job());
    });
    const bool may_create = mount.bind.create_host_path && !model::IsSocketPath(mount.source) &&
                            (allocation.create_host_paths || model::IsSystemPath(mount.source));
    const auto prepare = [disk = &parts_.disk, path = mount.source, may_create, taken] {
      return PrepareHostPath(*disk, path, may_create, taken);
    };
    KEELSON_AWAIT_OK(parts_.workers.Run(prepare));
  }
  co_return Done();
}

client::Future<Done> Volumes::CreateInEngine(const model::Allocation& allocation,
                                             const Data& data) {
  model::VolumeSpecs volumes = allocation.volumes;
  for (const DataMount& mount : data) {
    if (IsInEngine(mount)) volumes.try_emplace(mount.name);
  }
  for (const auto& [name, volume] : volumes) {
    if (volume.external) continue;
    engine::VolumeOptions options{name, std::nullopt, volume.driver_opts, volume.labels};
    if (!volume.driver.empty()) options.driver = volume.driver;
    options.labels[engine::kProjectLabel] = allocation.app().str();
    if (const auto generation = ReplacingGenerationOf(allocation, name, parts_.ledger))
      options.labels[kGenerationLabel] = *generation;
    KEELSON_AWAIT_OK(parts_.link.Run(engine::CreateVolume(options)));
  }
  co_return Done();
}

client::Future<Done> Volumes::Create(const model::Allocation& allocation, const Data& data) {
  KEELSON_AWAIT_OK(CreateInEngine(allocation, data));
  if (data.empty() && allocation.new_volumes.empty()) co_return Done();
  std::vector<std::string> proposed;
  for (const DataMount& mount : data) {
    if (parts_.ledger.Propose(allocation, mount)) proposed.push_back(mount.name);
  }
  for (const std::string& name : proposed) KEELSON_AWAIT_OK(parts_.ledger.AwaitDecision(name));
  for (const DataMount& mount : data) {
    if (allocation.slot.is_global()) break;
    const std::optional<model::Volume> known = parts_.ledger.Known(mount.name);
    if (!known || known->removed)
      co_return absl::AbortedError(mount.name + " was removed meanwhile");
    if (known->host != parts_.ledger.host()) co_return ElsewhereError(mount.name, known->host);
  }
  for (const auto& [name, permission] : allocation.new_volumes) {
    if (!allocation.is_job()) parts_.ledger.EnterUnused(allocation, name);
  }
  KEELSON_AWAIT_RESULT(flushed, parts_.ledger.Flush());
  co_return flushed;
}

void Volumes::Adopt(const model::Allocation& allocation, const engine::Container& container) {
  const bool keeps_hostname = KeepsHostname(allocation) && !container.hostname.empty();
  for (const DataMount& mount : DataOf(allocation, container)) {
    parts_.ledger.Adopt(allocation, mount);
    if (keeps_hostname) parts_.ledger.SetHostname(mount.name, allocation.slot, container.hostname);
  }
}

std::optional<std::string> Volumes::HostnameOf(const model::Allocation& allocation,
                                               const Data& data) const {
  // Shared storage is not among `data`.
  const bool has_data = !data.empty() || !allocation.volumes.empty();
  if (!has_data || !KeepsHostname(allocation)) return std::nullopt;
  std::string hostname = DefaultHostname(allocation.slot);
  // The volumes disagree only after a restore of some of them. Those have the latest generation.
  int64_t latest = 0;
  for (const DataMount& mount : data) {
    const model::Volume known = parts_.ledger.Known(mount.name).value_or(model::Volume());
    const auto recorded = known.hostnames.find(allocation.slot.ToString());
    if (recorded == known.hostnames.end() || known.generation <= latest) continue;
    hostname = recorded->second;
    latest = known.generation;
  }
  return hostname;
}

client::Future<Done> Volumes::Record(model::SlotId owner, DataMount mount, model::Millis now) {
  const model::Allocation allocation{.slot = std::move(owner), .since = now};
  const Data data(1, mount);
  KEELSON_AWAIT_OK(Check(allocation, data, Purpose::kCreate));
  KEELSON_AWAIT_OK(Create(allocation, data));
  KEELSON_AWAIT_RESULT(published, parts_.ledger.AwaitPublished(mount.name));
  co_return published;
}

client::Future<Done> Volumes::Report(std::string name) {
  KEELSON_AWAIT_OK(List());
  KEELSON_AWAIT_RESULT(published, parts_.ledger.AwaitPublished(std::move(name)));
  co_return published;
}

std::optional<std::string> Volumes::FindHostPath(const std::string& name) const {
  auto path = parts_.ledger.HostPaths().extract(name);
  return path ? std::optional(std::move(path.mapped())) : std::nullopt;
}

client::Future<bool> Volumes::TryList() {
  const uint64_t changes = parts_.ledger.changes();
  KEELSON_AWAIT_VALUE(listed, parts_.link.Run(engine::ListVolumes()));
  KEELSON_AWAIT_VALUE(others, FindHostPaths(parts_.ledger.HostPaths()));
  // The ledger learns the disks of these directories while their containers run.
  const std::map<std::string, std::string> bound = BoundDirectoriesOf(listed, parts_.ledger);
  if (!bound.empty()) KEELSON_AWAIT_OK(FindHostPaths(bound));
  // The listing may lack a volume that was entered meanwhile, which would then count as missing.
  if (parts_.ledger.changes() != changes) co_return false;
  std::vector<std::string> of_projects = parts_.files.DataDirectories();
  model::StringMap digests;
  for (const engine::Volume& volume : listed) {
    if (IsRandomName(volume.name)) continue;
    digests[volume.name] = DigestOfOptions(volume);
    (volume.labels.contains(engine::kProjectLabel) ? of_projects : others).push_back(volume.name);
  }
  parts_.ledger.PublishOptions(digests);
  parts_.ledger.SetListing(std::move(of_projects), std::move(others));
  co_return true;
}

client::Future<Done> Volumes::List() {
  while (true) {
    KEELSON_AWAIT_VALUE(listed, TryList());
    if (listed) co_return Done();
  }
}

}  // namespace keelson::agent
