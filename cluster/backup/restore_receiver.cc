#include "cluster/backup/restore_receiver.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/try.h"
#include "cluster/agent/mutants.h"
#include "cluster/backup/mount_point.h"
#include "cluster/backup/restore_plan.h"
#include "cluster/backup/site.h"
#include "cluster/backup/volume_drivers.h"
#include "cluster/content/store.h"
#include "cluster/drivers/engine/container_api.h"
#include "cluster/drivers/engine/volume_api.h"
#include "cluster/model/codec.h"

namespace keelson::backup {
namespace {

constexpr char kRunsDirectory[] = "/backup/runs";

struct RestoreNote {
  int64_t inode = 0;
  bool had_volume = false;
  std::optional<std::string> deliveries = {};
  bool is_mount_point = false;
  bool is_plain_directory = false;
};

void Describe(model::Fields<RestoreNote>& field) {
  field("inode", &RestoreNote::inode, model::kRequired);
  field("had_volume", &RestoreNote::had_volume);
  field("deliveries", &RestoreNote::deliveries);
  field("is_mount_point", &RestoreNote::is_mount_point);
  field("is_plain_directory", &RestoreNote::is_plain_directory);
}

}  // namespace

// One volume of a move. Each step is safe to repeat.
class RestoreReceiver::Placement {
 public:
  Placement(const Parts& parts, const std::vector<std::string>& earlier_runs,
            const agent::MoveWork& work, const std::string& name)
      : parts_(parts),
        earlier_runs_(earlier_runs),
        disk_(parts.disk),
        trees_(parts.trees),
        work_(work),
        name_(name),
        next_(work.move.volumes.at(name).next),
        bound_(BoundDirectoryIn(work.move, name)),
        aside_(SetAsideName(name, next_)),
        note_(absl::StrCat(parts.data_directory, "/backup-notes/restores/", next_.generation, "-",
                           FileNameOf(name))) {}

  absl::Status Check() const {
    if (disk_.Exists(AsidePath().value_or("")))
      return absl::AlreadyExistsError(absl::StrCat("the host has ", aside_, " already; try again"));
    if (is_in_engine()) return CheckEngineVolume();
    if (bound_) KEELSON_TRY(CheckEngineVolume());
    KEELSON_TRY_VALUE(path, PathOf(name_));
    if (!UsersPath() && IsMountPoint(path))
      return absl::FailedPreconditionError(
          path + " is a mount point, and cannot be set aside; restore it with restic");
    if (!UsersPath() || is_recorded_here() || !disk_.Exists(path) || IsVacant(disk_, trees_, path))
      return absl::OkStatus();
    return absl::AlreadyExistsError(path +
                                    " has other data; move that away, or choose another host");
  }

  absl::Status Prepare() const {
    if (disk_.Exists(note_)) return absl::OkStatus();
    const auto fetched = work_.move.parameters.find(name_);
    if (fetched == work_.move.parameters.end() || !IsWhole(fetched->second))
      return absl::AbortedError("the restore was interrupted; run it again");
    if (const auto mount = AsMountPoint(); mount && (bound_ || mount->IsMounted())) {
      const RestoreNote note{.had_volume = is_recorded_here(),
                             .is_mount_point = true,
                             .is_plain_directory = !mount->IsMounted()};
      if (!disk_.Exists(mount->path)) KEELSON_TRY(disk_.MakeDirectory(mount->path, {.mode = 0755}));
      KEELSON_TRY(mount->Prepare(fetched->second));
      return WriteNote(note_, model::EncodeText(note));
    }
    RestoreNote note{.had_volume = disk_.Exists(PathOf(name_).value_or(""))};
    KEELSON_TRY_VALUE(is_alias, IsAlias());
    if (is_alias) note.had_volume = false;
    const auto deliveries =
        disk_.Read(agent::DirectoryOf(fetched->second) + "/" + kDeliveriesEntry);
    if (deliveries.ok()) note.deliveries = *deliveries;
    KEELSON_TRY(CreateInEngine(aside_));
    KEELSON_TRY_VALUE(aside, AsidePath());
    KEELSON_TRY(Fill(fetched->second, aside));
    KEELSON_TRY(trees_.Flush(aside));
    note.inode = trees_.InodeOf(aside).value_or(0);
    return WriteNote(note_, model::EncodeText(note));
  }

  absl::Status Finish() const {
    KEELSON_TRY(ReleaseAlias().status());
    const auto note = ReadNote();
    if (const auto mount = AsMountPoint(note.value_or(RestoreNote()));
        mount && note.ok() && note->is_mount_point)
      return mount->Finish();
    const auto aside = note.ok() ? AsidePath() : note.status();
    if (!aside.ok() || trees_.InodeOf(*aside) == note->inode) return aside.status();
    return absl::DataLossError(*aside + " was removed during the restore");
  }

  absl::Status Commit() const {
    const auto note = ReadNote();
    if (!note.ok()) return absl::IsNotFound(note.status()) ? RemoveStage() : note.status();
    if (const auto mount = AsMountPoint(*note); mount && note->is_mount_point) {
      KEELSON_TRY(mount->Commit());
      KEELSON_TRY(CreateInEngine(name_));
      if (!note->had_volume && IsVacant(disk_, trees_, mount->aside)) return RemoveAside();
      disk_.RemoveAll(note_);
      return RemoveStage();
    }
    KEELSON_TRY(RemoveAlias());
    KEELSON_TRY(CreateInEngine(name_));
    KEELSON_TRY_VALUE(path, PathOf(name_));
    absl::Status result;
    if (trees_.InodeOf(path) != note->inode || agent::kMutantRestoreExchangesTwice) {
      const auto aside = AsidePath();
      // The former data keeps its deliveries. A full disk must not stop this step.
      if (const auto former = disk_.Read(DeliveriesOf(name_)); former.ok())
        WriteNote(DeliveriesOf(aside_), *former).IgnoreError();
      result = aside.ok() ? trees_.Exchange(*aside, path) : aside.status();
    }
    if (result.ok() && next_.kind == model::DataKind::kProjectDirectory) {
      disk_.RemoveAll(DeliveriesOf(name_));
      if (note->deliveries) result = WriteNote(DeliveriesOf(name_), *note->deliveries);
    }
    if (result.ok()) result = trees_.Flush(path);
    if (result.ok() && !note->had_volume && disk_.List(AsidePath().value_or("")).empty())
      result = RemoveAside();
    if (result.ok()) disk_.RemoveAll(note_);
    return result;
  }

  absl::Status RemoveAside() const {
    disk_.RemoveAll(note_);
    KEELSON_TRY(RemoveStage());
    if (is_in_engine()) {
      const absl::Status removed = parts_.docker.Run(engine::RemoveVolume(aside_)).status();
      return absl::IsNotFound(removed) ? absl::OkStatus() : removed;
    }
    if (const auto aside = AsidePath(); aside.ok()) disk_.RemoveAll(*aside);
    return absl::OkStatus();
  }

 private:
  bool is_in_engine() const {
    return !bound_ && (next_.kind == model::DataKind::kNamedVolume ||
                       next_.kind == model::DataKind::kAnonymousVolume);
  }
  // The place of the files, if a user has chosen it.
  std::optional<std::string> UsersPath() const {
    return next_.kind == model::DataKind::kHostPath ? next_.path : bound_;
  }
  bool is_recorded_here() const {
    return work_.move.from == next_.host && work_.move.volumes.at(name_).replaces != 0;
  }

  // Absent unless the volume has a UsersPath, whether or not a disk is mounted there now.
  std::optional<MountPointRestore> AsMountPoint(const RestoreNote& note = {}) const {
    const std::string chosen = UsersPath().value_or("");
    if (!chosen.starts_with('/')) return std::nullopt;
    const std::string path = trees_.Resolve(chosen);
    return MountPointRestore{disk_,
                             trees_,
                             path,
                             SetAsideName(path, next_),
                             absl::StrCat(parts_.data_directory, "/backup/restoring/",
                                          next_.generation, "-", FileNameOf(name_)),
                             [this](int64_t) { return !work_.cancelled; },
                             note.is_plain_directory};
  }

  // With its note, a repeated Commit would copy a stage that is half deleted.
  absl::Status RemoveStage() const {
    const auto mount = AsMountPoint();
    if (!mount || !disk_.Exists(mount->stage)) return absl::OkStatus();
    if (disk_.Exists(note_)) return absl::FailedPreconditionError("can't remove " + note_);
    if (const std::string notes = agent::DirectoryOf(note_); disk_.Exists(notes))
      KEELSON_TRY(trees_.SyncDirectory(notes));
    mount->RemoveStage();
    return absl::OkStatus();
  }

  bool IsWhole(const std::string& fetched) const {
    if (agent::kMutantUnsyncedFetchTrusted) return disk_.Exists(fetched);
    return disk_.Exists(fetched) && absl::c_none_of(earlier_runs_, [&](const std::string& run) {
             return model::IsAtOrBelow(
                 fetched, absl::StrCat(parts_.data_directory, kRunsDirectory, "/", run));
           });
  }
  bool IsMountPoint(const std::string& path) const {
    return disk_.MountPointOf(path) == trees_.Resolve(path) && !trees_.IsLink(path);
  }
  std::string DeliveriesOf(const std::string& name) const {
    return *agent::FilesOfDirectory(parts_.data_directory, name).deliveries;
  }

  // The files may not exist. NotFound if the engine lacks the volume.
  absl::StatusOr<std::string> PathOf(const std::string& name) const {
    if (const auto path = UsersPath()) {
      if (path->starts_with('/')) return trees_.Resolve(*path);
      return absl::FailedPreconditionError(*path + " is not a usable path");
    }
    if (!content::IsVolumeName(name) || name.find_first_of("?#%") != std::string::npos)
      return absl::InvalidArgumentError(name + " is not the name of a volume");
    if (!is_in_engine()) return agent::FilesOfDirectory(parts_.data_directory, name).data;
    KEELSON_TRY_VALUE(volume, parts_.docker.Run(engine::InspectVolume(name)));
    return trees_.Resolve(volume.path);
  }

  absl::Status WriteNote(const std::string& path, const std::string& text) const {
    const absl::Status made = disk_.MakeDirectory(agent::DirectoryOf(path), {.mode = 0700});
    return made.ok() ? disk_.Write(path, text, {.mode = 0600}) : made;
  }

  // Commit must not find out after the switch that the file system cannot exchange directories.
  absl::Status CheckExchange(const std::string& directory) const {
    absl::Status result = disk_.MakeDirectory(directory + "/a", {.mode = 0700});
    if (result.ok()) result = disk_.MakeDirectory(directory + "/b", {.mode = 0700});
    if (result.ok()) result = trees_.Exchange(directory + "/a", directory + "/b");
    disk_.RemoveAll(directory);
    return result;
  }

  absl::StatusOr<RestoreNote> ReadNote() const {
    const auto text = disk_.Read(note_);
    return text.ok() ? model::DecodeText<RestoreNote>(*text) : text.status();
  }

  absl::StatusOr<std::string> AsidePath() const {
    if (is_in_engine()) return PathOf(aside_);
    KEELSON_TRY_VALUE(path, PathOf(name_));
    return SetAsideName(path, next_);
  }

  // Whether the engine's volume only points into a mirror, which keeps the former data.
  absl::StatusOr<bool> IsAlias() const {
    if (!is_in_engine() || !is_recorded_here()) return false;
    auto volume = parts_.docker.Run(engine::InspectVolume(name_));
    if (!volume.ok() && !absl::IsNotFound(volume.status())) return volume.status();
    return volume.ok() && model::IsAtOrBelow(volume->driver_options["device"],
                                             parts_.data_directory + "/mirrored");
  }

  // The engine removes no volume that a container refers to. Returns whether there is an alias.
  absl::StatusOr<bool> ReleaseAlias() const {
    if (auto is_alias = IsAlias(); !is_alias.value_or(false)) return is_alias;
    KEELSON_TRY_VALUE(containers, parts_.docker.Run(engine::ListAllMounts()));
    for (const engine::ContainerMounts& container : containers) {
      if (absl::c_none_of(container.mounts,
                          [this](const auto& one) { return one.volume == name_; }))
        continue;
      if (!container.labels.contains(engine::kAllocationLabel))
        return absl::FailedPreconditionError(
            absl::StrCat("remove the container ", container.name, ", which uses ", name_));
      const auto removed =
          parts_.docker.Run(engine::RemoveContainer(container.id, engine::IfRunning::kFail));
      if (!removed.ok()) return absl::UnavailableError(removed.status().message());
    }
    return true;
  }

  absl::Status RemoveAlias() const {
    const auto released = ReleaseAlias();
    return released.value_or(false) ? parts_.docker.Run(engine::RemoveVolume(name_)).status()
                                    : released.status();
  }

  absl::Status CheckEngineVolume() const {
    if (IsAlias().value_or(false)) return absl::OkStatus();
    auto volume = parts_.docker.Run(engine::InspectVolume(name_));
    if (!volume.ok()) return absl::IsNotFound(volume.status()) ? absl::OkStatus() : volume.status();
    if (bound_ && volume->driver_options != DriverOptionsIn(work_.move, name_))
      return absl::FailedPreconditionError(
          name_ + " has other driver_opts on this host; remove it there, or choose another host");
    if (volume->driver != "local" ||
        (!bound_ && (!volume->driver_options.empty() || IsMountPoint(volume->path))))
      return absl::FailedPreconditionError(
          name_ + " is not a plain volume on this host; choose another host");
    if (is_recorded_here() || volume->labels[engine::kProjectLabel] == next_.owner.app().str())
      return absl::OkStatus();
    return absl::AlreadyExistsError(
        absl::StrCat("the host has a volume ", name_, " of another owner"));
  }

  absl::Status CreateInEngine(const std::string& name) const {
    if (!is_in_engine() && !bound_) return absl::OkStatus();
    const engine::VolumeOptions options{name,
                                        std::nullopt,
                                        DriverOptionsIn(work_.move, name_),
                                        {{engine::kProjectLabel, next_.owner.app().str()}}};
    return parts_.docker.Run(engine::CreateVolume(options)).status();
  }

  absl::Status Fill(const std::string& fetched, const std::string& aside) const {
    KEELSON_TRY(CheckExchange(aside));
    absl::Status status = disk_.Rename(fetched, aside);
    if (status.ok()) return status;
    // The volume is on another file system.
    const auto size = trees_.Measure(fetched);
    status = size.ok() ? trees_.CheckRoom(aside, *size) : size.status();
    const auto progress = [this](int64_t) { return !work_.cancelled; };
    if (status.ok())
      status =
          trees_.NewCopy({fetched, aside, fetched + ".lock", progress})(rsync::Writers::kStopped);
    if (!status.ok()) return status;
    // If the run ends meanwhile, its directory is renamed before any file is deleted.
    return disk_.Exists(fetched) ? absl::OkStatus()
                                 : absl::AbortedError("the restore was interrupted; run it again");
  }

  const Parts& parts_;
  const std::vector<std::string>& earlier_runs_;
  agent::Disk& disk_;
  agent::Trees& trees_;
  const agent::MoveWork& work_;
  const std::string& name_;
  const model::Volume& next_;
  const std::optional<std::string> bound_;
  const std::string aside_;
  const std::string note_;
};

RestoreReceiver::RestoreReceiver(Parts parts)
    : parts_(std::move(parts)),
      earlier_runs_(parts_.disk.List(parts_.data_directory + kRunsDirectory)) {}

client::Future<client::Done> RestoreReceiver::ForEachVolume(agent::SharedMoveWork work,
                                                            absl::Status (Placement::*step)()
                                                                const) {
  KEELSON_CHECK(work->move.kind == model::Move::Kind::kRestore, "only a restore has fetched data");
  return parts_.workers.Run([this, shared = std::move(work), step] {
    for (const auto& [name, volume] : shared->move.volumes) {
      if (IsPartOfAnother(shared->move, name)) continue;
      KEELSON_TRY((Placement(parts_, earlier_runs_, *shared, name).*step)());
    }
    return absl::OkStatus();
  });
}

client::Future<client::Done> RestoreReceiver::Check(agent::SharedMoveWork work) {
  return ForEachVolume(std::move(work), &Placement::Check);
}

client::Future<client::Done> RestoreReceiver::Prepare(agent::SharedMoveWork work) {
  return ForEachVolume(std::move(work), &Placement::Prepare);
}

client::Future<client::Done> RestoreReceiver::Finish(agent::SharedMoveWork work) {
  return ForEachVolume(std::move(work), &Placement::Finish);
}

client::Future<client::Done> RestoreReceiver::Commit(agent::SharedMoveWork work) {
  return ForEachVolume(std::move(work), &Placement::Commit);
}

client::Future<client::Done> RestoreReceiver::Undo(agent::SharedMoveWork work) {
  return ForEachVolume(std::move(work), &Placement::RemoveAside);
}

client::Future<client::Done> RestoreReceiver::RemoveReplaced(agent::SharedMoveWork work) {
  for (const auto& entry : work->move.volumes)
    KEELSON_AWAIT_OK(parts_.trash.DiscardFromMirrors(entry.first, agent::Trash::Cause::kRestored));
  for (const auto& [name, volume] : work->move.volumes)
    KEELSON_AWAIT_OK(parts_.trash.Discard(name, agent::Trash::Cause::kRestored,
                                          SetAsideName(name, volume.next)));
  co_return client::Done();
}

}  // namespace keelson::backup
