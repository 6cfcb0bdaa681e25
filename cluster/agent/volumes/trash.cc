#include "cluster/agent/volumes/trash.h"

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "cluster/agent/host.h"
#include "cluster/agent/mutants.h"
#include "cluster/drivers/engine/container_api.h"
#include "cluster/drivers/engine/volume_api.h"

namespace keelson::agent {
namespace {

// The engine knows no users of a project directory or a host path, and the caller may be unable to
// see them. Only the engine knows whether a container still has an anonymous volume.
absl::Status CheckNoAllocationUses(const Allocations& allocations, const std::string& name) {
  const auto is_volume = [&name](const model::DataMount& mount) {
    return mount.name == name && mount.kind != model::DataKind::kAnonymousVolume;
  };
  for (const auto& [id, allocation] : allocations) {
    if (absl::c_any_of(model::DataOf(allocation), is_volume))
      return absl::AlreadyExistsError(absl::StrCat(allocation.slot.ToString(), " uses ", name));
  }
  return absl::OkStatus();
}

}  // namespace

Trash::Trash(TrashContext context, Host& host) : context_(std::move(context)), host_(host) {
  host.volumes().SetTrash(this);
}

void Trash::Start() {
  host_.SetFeature(model::kTrashFeature, absl::OkStatus());
  undeletions_.Start();
  bins_.Start();
}

absl::Status Trash::CheckUsable(const std::string& name) const {
  if (removing_.contains(name)) return absl::AbortedError(name + " is being removed");
  if (undeletions_.IsUnderWay(name)) return absl::AbortedError(name + " is being undeleted");
  return absl::OkStatus();
}

client::Future<Done> Trash::AwaitUsable(std::string name) {
  const client::EventLoop::Instant deadline = context_.loop.Now() + absl::Seconds(10);
  while (!CheckUsable(name).ok()) {
    if (context_.loop.Now() >= deadline) co_return CheckUsable(name);
    KEELSON_AWAIT(context_.loop.Sleep(absl::Milliseconds(20)));
  }
  co_return Done();
}

// Only its host has a record of a global service's volume.
std::optional<model::Volume> Trash::RecordOf(const std::string& name) const {
  const auto& hosts = host_.cache().view().hosts();
  if (const auto self = hosts.find(host_.ledger().host());
      self != hosts.end() && self->second.info) {
    const auto& own = self->second.info->volume_records;
    if (own.contains(name) && own.at(name).owner.is_global()) return own.at(name);
  }
  return host_.ledger().Known(name);
}

client::Future<Done> Trash::Keep(Removal* removal, Source source) {
  if (removal->mode == Mode::kPurge) co_return Done();
  model::DeletedVolume& volume = source.volume;
  volume.name = removal->name;
  volume.cause = removal->cause;
  volume.record = RecordOf(volume.name);
  if (volume.is_directory && volume.record) volume.app = volume.record->owner.app().str();
  if (volume.labels.contains(engine::kProjectLabel))
    volume.app = volume.labels.at(engine::kProjectLabel);
  KEELSON_AWAIT_RESULT(entry, bins_.Put(volume, source.files, source.transfer));
  if (entry.ok()) {
    removal->entry = *entry;
    co_return Done();
  }
  // A move is the way to relieve a full disk.
  if (absl::IsResourceExhausted(entry.status()) &&
      (volume.is_redundant() || volume.cause == Cause::kEphemeral)) {
    context_.log.Warn("deleting a replaced copy at once", entry.status(),
                      JsonObject().Text("volume", volume.name));
    co_return Done();
  }
  const auto explain = [this, source, error = entry.status()] {
    if (absl::IsUnavailable(error) || !context_.disk.Exists(source.files.data)) return error;
    if (absl::IsResourceExhausted(error) || absl::IsUnimplemented(error))
      return absl::UnimplementedError(error.message());
    return absl::InvalidArgumentError(
        absl::StrCat("can't move ", source.volume.name, " to the trash: ", error.message(),
                     "; try again, or delete it for good with `kvctl volume rm --purge ",
                     source.volume.name, "`"));
  };
  KEELSON_AWAIT_RESULT(failure, context_.workers.Run(explain));
  co_return failure;
}

client::Future<Done> Trash::Take(Source source, Cause cause) {
  Removal removal{.name = source.volume.name, .cause = cause};
  KEELSON_AWAIT_RESULT(kept, Keep(&removal, std::move(source)));
  co_return kept;
}

client::Future<Done> Trash::RemoveDirectory(Removal* removal) {
  const VolumeFiles files = FilesOfDirectory(context_.data_directory, removal->stored_as);
  // The link to a directory that is used in place is kept. Any other one is the alias of a mirror.
  if (!context_.trees.IsLink(files.data) ||
      !RecordOf(removal->name).value_or(model::Volume()).path.empty()) {
    const Source source{{.is_directory = true}, files};
    KEELSON_AWAIT_OK(Keep(removal, source));
  }
  const auto remove = [disk = &context_.disk, files] {
    disk->RemoveAll(files.data);
    if (disk->Exists(files.data)) return absl::UnknownError("can't delete all of " + files.data);
    disk->RemoveAll(DirectoryOf(*files.deliveries));
    return absl::OkStatus();
  };
  KEELSON_AWAIT_RESULT(removed, context_.workers.Run(remove));
  co_return removed;
}

client::Future<Done> Trash::ReleaseContainers(const Removal& removal) {
  KEELSON_AWAIT_VALUE(containers, context_.link.Run(engine::ListAllMounts()));
  const auto is_volume = [&removal](const auto& mount) {
    return mount.volume == removal.stored_as;
  };
  for (const engine::ContainerMounts& container : containers) {
    if (absl::c_none_of(container.mounts, is_volume)) continue;
    if (removal.is_users() || !container.has_exited ||
        !container.labels.contains(engine::kAllocationLabel)) {
      co_return absl::AlreadyExistsError(
          absl::StrCat("the container ", container.name, " uses ", removal.stored_as));
    }
    KEELSON_AWAIT_OK(
        context_.link.Run(engine::RemoveContainer(container.id, engine::IfRunning::kFail)));
  }
  co_return Done();
}

client::Future<Done> Trash::RemoveFromEngine(Removal* removal) {
  KEELSON_AWAIT_RESULT(volume, context_.link.Run(engine::InspectVolume(removal->stored_as)));
  if (absl::IsNotFound(volume.status())) co_return Done();
  if (!volume.ok()) co_return volume.status();
  KEELSON_AWAIT_OK(ReleaseContainers(*removal));
  const bool is_local = volume->driver == "local";
  // The engine leaves the files of a device, a bound directory or a network file system alone.
  const bool loses_files = !is_local || !volume->driver_options.contains("device");
  const bool is_reachable =
      is_local && context_.disk.Exists(DirectoryOf(DirectoryOf(volume->path)));
  if (loses_files && !is_reachable && removal->mode == Mode::kKeep &&
      removal->cause != Cause::kEphemeral)
    co_return absl::UnimplementedError("the agent cannot reach the files of the driver " +
                                       volume->driver);
  const Source source{{.labels = volume->labels, .driver_options = volume->driver_options},
                      {volume->path}};
  // An interrupted removal has taken the files already.
  if (loses_files && is_reachable && context_.disk.Exists(volume->path))
    KEELSON_AWAIT_OK(Keep(removal, source));
  KEELSON_AWAIT_RESULT(removed, context_.link.Run(engine::RemoveVolume(removal->stored_as)));
  if (absl::IsNotFound(removed.status())) co_return Done();
  // Before version 26, Docker miscounts the mounts of a volume with `driver_opts` if the first
  // start after a power loss fails. The container of an earlier release can still cause that.
  if (!removal->entry && absl::StrContains(removed.status().message(), "has active mounts")) {
    co_return absl::FailedPreconditionError(
        absl::StrCat("Docker still counts a mount of ", removal->stored_as,
                     "; if no container uses it, restart Docker on that host"));
  }
  // After any other error the engine may still delete the volume, so the files must not return.
  if (absl::IsAlreadyExists(removed.status()) && removal->entry && bins_.Pin(*removal->entry)) {
    const auto undo = [this, at = *removal->entry, to = source.files] {
      return bins_.files().TakeOut(at, to);
    };
    KEELSON_AWAIT_RESULT(undone, context_.workers.Run(undo));
    bins_.Unpin(*removal->entry);
    if (!undone.ok()) co_return undone;
  }
  co_return removed;
}

client::Future<Done> Trash::RemoveEverywhere(Removal* removal) {
  const std::string& name = removal->stored_as;
  // A host path is named "APP/SERVICE/NUMBER:PATH".
  if (absl::StrContains(name, "/")) co_return Done();
  // The name becomes a part of a path and of a URL.
  if (!absl::ascii_isalnum(name[0]) || name.find_first_of("?#%@") != std::string::npos)
    co_return absl::InvalidArgumentError(name + " is not the name of a volume");
  if (context_.disk.Exists(FilesOfDirectory(context_.data_directory, name).data)) {
    KEELSON_AWAIT_OK(RemoveDirectory(removal));
  } else {
    KEELSON_AWAIT_OK(RemoveFromEngine(removal));
  }
  if (removal->spares_mirrors) co_return Done();
  if (kMutantMirrorSkipsTrash) removal->mode = Mode::kPurge;
  const Taker take = std::bind_front(&Trash::Keep, this, removal);
  if (remove_mirrored_) KEELSON_AWAIT_OK(remove_mirrored_(name, take));
  co_return Done();
}

client::Future<Done> Trash::Run(Removal* removal) {
  KEELSON_CHECK(removal->mode == Mode::kKeep || removal->is_users(), "only a user purges data");
  if (absl::Status usable = CheckUsable(removal->stored_as); !usable.ok()) co_return usable;
  if (kMutantRestoreSkipsTrash && removal->cause == Cause::kRestored) removal->mode = Mode::kPurge;
  removing_.insert(removal->stored_as);
  KEELSON_AWAIT_RESULT(removed, RemoveEverywhere(removal));
  removing_.erase(removal->stored_as);
  if (removed.ok() && removal->is_users()) host_.ledger().MarkRemoved(removal->name);
  co_return removed;
}

client::Future<bool> Trash::Remove(std::string name, Mode mode) {
  if (host_.moves().Blocks(name))
    co_return absl::InvalidArgumentError(name + " is being moved; see `kvctl volume moves`");
  if (absl::Status unused = CheckNoAllocationUses(host_.local_state().allocations, name);
      !unused.ok())
    co_return unused;
  const std::optional<model::Volume> record = RecordOf(name);
  const bool is_outdated = record && record->host != host_.ledger().host();
  Removal removal{name, name, is_outdated ? Cause::kOutdated : Cause::kRemoved, mode};
  KEELSON_AWAIT_OK(Run(&removal));
  KEELSON_AWAIT_OK(host_.ledger().Flush());
  co_return removal.entry.has_value();
}

client::Future<Done> Trash::Discard(std::string name, Cause cause, std::string stored_as) {
  Removal removal{std::move(name), std::move(stored_as), cause};
  KEELSON_CHECK(!removal.is_users(), "the agent itself discards only copies that were replaced");
  KEELSON_AWAIT_RESULT(removed, Run(&removal));
  co_return removed;
}

client::Future<Done> Trash::DiscardFromMirrors(std::string name, Cause cause) {
  const Taker take = [this, cause](Source source) { return Take(std::move(source), cause); };
  if (remove_mirrored_) KEELSON_AWAIT_OK(remove_mirrored_(name, take));
  co_return Done();
}

client::Future<Done> Trash::DiscardPlain(std::string name) {
  Removal removal{
      .name = name, .stored_as = name, .cause = Cause::kOutdated, .spares_mirrors = true};
  KEELSON_AWAIT_RESULT(removed, Run(&removal));
  co_return removed;
}

client::Future<Done> Trash::Undelete(std::string id) {
  KEELSON_AWAIT_VALUE(entry, bins_.Find(std::move(id)));
  if (absl::Status usable = CheckUsable(entry.name); !usable.ok()) co_return usable;
  KEELSON_AWAIT_RESULT(undeleted, undeletions_.Run(std::move(entry)));
  co_return undeleted;
}

client::Future<bool> Trash::MakeRoomFor(absl::Status error) {
  const std::optional<DiskShortage> shortage = ShortageOf(error);
  if (!shortage) co_return false;
  KEELSON_AWAIT_RESULT(freed, bins_.MakeRoom(*shortage));
  co_return freed.value_or(false);
}

}  // namespace keelson::agent
