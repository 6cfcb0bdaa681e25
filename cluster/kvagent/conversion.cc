#include "cluster/kvagent/conversion.h"

#include <filesystem>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "cluster/copies/conversions.h"
#include "cluster/engine/container_api.h"
#include "cluster/engine/system_api.h"
#include "cluster/engine/volume_api.h"
#include "cluster/model/codec.h"
#include "cluster/rsync/copy.h"

namespace keelson::agent {
namespace {

bool EntersMirror(const MoveWork& work) {
  return absl::c_any_of(work.move.volumes,
                        [](const auto& one) { return one.second.next.mirror.has_value(); });
}

std::string MirrorOfMove(const MoveWork& work) {
  const auto found = work.move.parameters.find(copies::kMirrorParameter);
  return found != work.move.parameters.end() ? found->second : std::string();
}

}  // namespace

// The part of a conversion that blocks. One worker thread uses it at a time.
class ConversionReceiver::Files {
 public:
  Files(const mirror::Context& context, const engine::Docker& docker, SharedMoveWork work)
      : disk_(context.disk),
        docker_(docker),
        work_(std::move(work)),
        data_directory_(context.data_directory),
        mount_point_(context.MountPointOf(MirrorOfMove(*work_))),
        enters_(EntersMirror(*work_)) {}

  absl::Status Measure() {
    work_->total = inodes_ = 0;
    return ForEach(&Files::MeasureOne);
  }
  absl::Status CopyLive() { return ForEach(&Files::CopyLiveOne); }
  absl::Status CopyLast() { return ForEach(&Files::CopyLastOne); }
  absl::Status Switch() { return ForEach(enters_ ? &Files::SetAside : &Files::Install); }
  absl::Status RemoveSpares() { return ForEach(&Files::RemoveSpare); }

 private:
  struct Place {
    std::string name = {};
    bool in_engine = false;
    std::string plain = {};   // Where containers find the volume if it has one copy.
    std::string spares = {};  // The directory of this move on that file system.
    std::string mirrored = {};

    std::string spare() const { return spares + "/" + name; }
    std::string labels() const { return spares + "/.labels-" + name; }
  };

  absl::Status ForEach(absl::Status (Files::*step)(const Place&)) {
    const auto system = docker_.Run(engine::InspectSystem());
    if (!system.ok()) return system.status();
    for (const auto& [name, volume] : work_->move.volumes) {
      const bool in_engine = volume.next.kind != model::DataKind::kProjectDirectory;
      const std::string& root = in_engine ? system->directory : data_directory_;
      const Place place{name, in_engine,
                        in_engine ? absl::StrCat(root, "/volumes/", name, "/_data")
                                  : absl::StrCat(root, "/data/", name),
                        absl::StrCat(root, "/keelson-converted/", work_->id),
                        mirror::DataPath(mount_point_, name)};
      const absl::Status status = (this->*step)(place);
      if (!status.ok()) return {status.code(), absl::StrCat(name, ": ", status.message())};
    }
    return absl::OkStatus();
  }

  absl::Status MeasureOne(const Place& place) {
    const std::filesystem::path root =
        std::filesystem::path(place.spares).parent_path().parent_path();
    if (disk_.MountPointOf(std::filesystem::path(place.plain).parent_path()) !=
        disk_.MountPointOf(root))
      return absl::FailedPreconditionError(
          absl::StrCat(place.plain, " is not on the file system of ", root.string()));
    if (enters_ && place.in_engine) {
      const auto volume = docker_.Run(engine::InspectVolume(place.name));
      if (!volume.ok()) return volume.status();
      if (volume->path != place.plain || !volume->driver_options.empty())
        return absl::FailedPreconditionError(
            "it was created with driver options, and is not mirrored");
    }
    const auto listing =
        rsync::List(enters_ ? place.plain : place.mirrored, rsync::Writers::kStopped);
    if (!listing.ok()) return listing.status();
    work_->total += listing->bytes;
    inodes_ += listing->inodes;
    absl::Status room =
        rsync::CheckRoom(enters_ ? mount_point_ : place.spares, work_->total, inodes_);
    if (room.ok() || !enters_) return room;
    return {room.code(), absl::StrCat(room.message(), "; raise `x-size`")};
  }

  absl::Status Pass(const Place& place, rsync::Writers writers) {
    if (absl::Status made = disk_.MakeDirectory(place.spares, {.mode = 0700}); !made.ok())
      return made;
    const rsync::Copy::Options options{.target = enters_ ? place.mirrored : place.spare(),
                                       .lock = place.spares + "/.lock",
                                       .progress = [work = work_](int64_t bytes) {
                                         work->bytes += bytes;
                                         return !work->cancelled;
                                       }};
    const rsync::Source source = rsync::LocalSource(enters_ ? place.plain : place.mirrored);
    return copies_.try_emplace(place.name, source, options).first->second.Pass(writers);
  }

  absl::Status CopyLiveOne(const Place& place) { return Pass(place, rsync::Writers::kRunning); }

  absl::Status CopyLastOne(const Place& place) {
    absl::Status status = place.in_engine ? Release(place) : CopyDeliveries(place);
    if (status.ok()) status = Pass(place, rsync::Writers::kStopped);
    return status.ok() ? rsync::Flush(enters_ ? mount_point_ : place.spares) : status;
  }

  absl::Status CopyDeliveries(const Place& place) {
    std::string from = absl::StrCat(data_directory_, "/content/", place.name, "/delivered");
    std::string to = absl::StrCat(mount_point_, "/", place.name, "/delivered");
    if (!enters_) std::swap(from, to);
    const auto text = disk_.Read(from);
    if (!text.ok() && !absl::IsNotFound(text.status())) return text.status();
    return disk_.Write(to, text.value_or("{}"), {.mode = 0600});
  }

  // The engine refuses to remove a volume that any container refers to. The agent remembers the
  // exit codes of the cluster's finished containers.
  absl::Status Release(const Place& place) {
    const auto containers = docker_.Run(engine::ListAllMounts());
    if (!containers.ok()) return containers.status();
    for (const engine::ContainerMounts& container : *containers) {
      if (absl::c_none_of(container.mounts,
                          [&](const auto& mount) { return mount.volume == place.name; }))
        continue;
      if (!container.labels.contains(engine::kAllocationLabel))
        return absl::FailedPreconditionError(
            absl::StrCat("remove the container ", container.name, ", which uses it"));
      const auto removed =
          docker_.Run(engine::RemoveContainer(container.id, engine::IfRunning::kFail));
      if (!removed.ok()) return absl::UnavailableError(removed.status().message());
    }
    auto volume = docker_.Run(engine::InspectVolume(place.name));
    if (!volume.ok()) return volume.status();
    volume->labels.erase(mirror::kMirrorLabel);
    return disk_.Write(place.labels(), model::EncodeText(volume->labels), {});
  }

  // The alias follows when a container starts, on whichever host has the mirror then.
  absl::Status SetAside(const Place& place) {
    absl::Status status;
    if (!disk_.Exists(place.spare()) && disk_.Exists(place.plain))
      status = disk_.Rename(place.plain, place.spare());
    if (status.ok() && place.in_engine)
      status = docker_.Run(engine::RemoveVolume(place.name)).status();
    return status.ok() || absl::IsNotFound(status) ? rsync::Flush(place.spares) : status;
  }

  // REQUIRES: the alias is removed.
  absl::Status Install(const Place& place) {
    if (!disk_.Exists(place.spare())) return rsync::Flush(place.plain);
    if (place.in_engine) {
      const auto labels =
          model::DecodeText<engine::Labels>(disk_.Read(place.labels()).value_or("{}"));
      if (!labels.ok()) return labels.status();
      const auto made = docker_.Run(engine::CreateVolume({.name = place.name, .labels = *labels}));
      if (!made.ok()) return made.status();
    }
    const absl::Status renamed = disk_.Rename(place.spare(), place.plain);
    return renamed.ok() ? rsync::Flush(place.plain) : renamed;
  }

  absl::Status RemoveSpare(const Place& place) {
    if (!disk_.Exists(place.spares)) return absl::OkStatus();
    const auto lock = rsync::Lock(place.spares + "/.lock");
    disk_.RemoveAll(place.spares);
    return disk_.Exists(place.spares) ? absl::UnknownError("can't remove " + place.spares)
                                      : absl::OkStatus();
  }

  Disk& disk_;
  const engine::Docker& docker_;
  const SharedMoveWork work_;
  const std::string data_directory_;
  const std::string mount_point_;
  const bool enters_;
  int64_t inodes_ = 0;
  std::map<std::string, rsync::Copy> copies_;
};

client::Future<Done> ConversionReceiver::Run(const SharedMoveWork& work,
                                             absl::Status (Files::*step)()) {
  std::shared_ptr<Files>& kept = files_[work->id];
  if (kept == nullptr) kept = std::make_shared<Files>(context_, docker_, work);
  auto result = context_.workers.Run([files = kept, step] { return (*files.*step)(); });
  if (step != &Files::CopyLive) files_.erase(work->id);
  return result;
}

absl::StatusOr<mirror::Replica*> ConversionReceiver::MountedMirrorOf(const MoveWork& work) const {
  mirror::Replica* const replica = volumes_.Mounted(MirrorOfMove(work));
  if (replica == nullptr) return absl::UnavailableError("the mirror is not mounted");
  return replica;
}

client::Future<Done> ConversionReceiver::Check(SharedMoveWork work) {
  for (const auto& entry : work->move.volumes) {
    const auto replica = MountedMirrorOf(*work);
    if (!replica.ok()) co_return replica.status();
    // Prepare would overwrite an outdated copy that a user may still want.
    if (EntersMirror(*work)) KEELSON_AWAIT_OK((*replica)->SetAside(entry.first));
  }
  KEELSON_AWAIT_RESULT(measured, Run(work, &Files::Measure));
  co_return measured;
}

client::Future<Done> ConversionReceiver::Prepare(SharedMoveWork work) {
  for (const auto& entry : work->move.volumes) {
    mirror::Content content{.kind = entry.second.next.kind};
    if (content.kind != model::DataKind::kProjectDirectory) {
      KEELSON_AWAIT_VALUE(volume, context_.link.Run(engine::InspectVolume(entry.first)));
      content.labels = volume.labels;
    }
    const auto replica = MountedMirrorOf(*work);
    if (!replica.ok()) co_return replica.status();
    if (EntersMirror(*work)) KEELSON_AWAIT_OK((*replica)->AddVolume(entry.first, content));
  }
  KEELSON_AWAIT_RESULT(copied, Run(work, &Files::CopyLive));
  co_return copied;
}

client::Future<Done> ConversionReceiver::Finish(SharedMoveWork work) {
  if (const auto replica = MountedMirrorOf(*work); !replica.ok()) co_return replica.status();
  KEELSON_AWAIT_OK(Run(work, &Files::CopyLast));
  // The last writes of a primary that has been deposed may seem to have succeeded.
  if (const auto replica = MountedMirrorOf(*work); !replica.ok())
    co_return absl::AbortedError("the mirror has failed over");
  co_return Done();
}

client::Future<Done> ConversionReceiver::Commit(SharedMoveWork work) {
  for (const auto& entry : work->move.volumes)
    KEELSON_AWAIT_OK(volumes_.aliases().Remove(entry.first, entry.second.next.kind));
  KEELSON_AWAIT_RESULT(switched, Run(work, &Files::Switch));
  co_return switched;
}

// If another host has the mirror now, that host lists the volumes as outdated copies.
client::Future<Done> ConversionReceiver::RemoveFromMirror(SharedMoveWork work) {
  for (const auto& entry : work->move.volumes) {
    const model::Mirror* const record = FindMirror(context_.view(), MirrorOfMove(*work));
    if (record == nullptr || record->primary != context_.name() || record->removed) break;
    const std::optional<model::Volume> valid = NewestVolume(context_.view(), entry.first);
    if (valid && valid->mirror == MirrorOfMove(*work)) continue;
    const auto replica = MountedMirrorOf(*work);
    if (!replica.ok()) co_return replica.status();
    KEELSON_AWAIT_OK((*replica)->RemoveVolume(entry.first));
  }
  co_return Done();
}

client::Future<Done> ConversionReceiver::Undo(SharedMoveWork work) {
  KEELSON_AWAIT_OK(Run(work, &Files::RemoveSpares));
  if (EntersMirror(*work)) KEELSON_AWAIT_OK(RemoveFromMirror(work));
  co_return Done();
}

client::Future<Done> ConversionReceiver::RemoveReplaced(SharedMoveWork work) {
  KEELSON_AWAIT_OK(Run(work, &Files::RemoveSpares));
  if (!EntersMirror(*work)) KEELSON_AWAIT_OK(RemoveFromMirror(work));
  co_return Done();
}

}  // namespace keelson::agent
