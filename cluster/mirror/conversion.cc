#include "cluster/mirror/conversion.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "cluster/agent/mutants.h"
#include "cluster/drivers/engine/container_api.h"
#include "cluster/drivers/engine/system_api.h"
#include "cluster/drivers/engine/volume_api.h"
#include "cluster/mirror/controllers/conversions.h"
#include "cluster/model/codec.h"

namespace keelson::mirror {
namespace {

bool EntersMirror(const agent::MoveWork& work) {
  return absl::c_any_of(work.move.volumes,
                        [](const auto& one) { return one.second.next.mirror.has_value(); });
}

std::string MirrorOfMove(const agent::MoveWork& work) {
  const auto found = work.move.parameters.find(mirror::kMirrorParameter);
  return found != work.move.parameters.end() ? found->second : std::string();
}

// Whether the mirror is gone, or is empty and takes no further volume.
bool IsClosed(const Context& context, const std::string& mirror) {
  const model::Mirror* const record = FindMirror(context.view(), mirror);
  return record == nullptr || record->removed ||
         HasRetiredMirror(context.view(), mirror, context.name());
}

}  // namespace

// The part of a conversion that blocks. One worker thread uses it at a time.
class ConversionReceiver::Files {
 public:
  Files(const Context& context, const engine::BlockingLink& docker, agent::Trees& trees,
        agent::SharedMoveWork work)
      : disk_(context.disk),
        trees_(trees),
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
  // Returns the plain copies that Switch has set aside.
  absl::StatusOr<std::vector<agent::Trash::Source>> FindReplaced() {
    KEELSON_TRY(ForEach(&Files::AddReplaced));
    return replaced_;
  }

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
    KEELSON_TRY_VALUE(system, docker_.Run(engine::InspectSystem()));
    for (const auto& [name, volume] : work_->move.volumes) {
      const bool in_engine = volume.next.kind != model::DataKind::kProjectDirectory;
      const std::string& root = in_engine ? system.directory : data_directory_;
      const Place place{name, in_engine,
                        in_engine ? absl::StrCat(root, "/volumes/", name, "/_data")
                                  : absl::StrCat(root, "/data/", name),
                        absl::StrCat(root, "/keelson-converted/", work_->id),
                        DataPath(mount_point_, name)};
      absl::Status status = (this->*step)(place);
      if (ShortageOf(status)) return status;
      if (!status.ok()) return {status.code(), absl::StrCat(name, ": ", status.message())};
    }
    return absl::OkStatus();
  }

  absl::Status MeasureOne(const Place& place) {
    const std::string root = agent::DirectoryOf(agent::DirectoryOf(place.spares));
    if (disk_.MountPointOf(agent::DirectoryOf(place.plain)) != disk_.MountPointOf(root))
      return absl::FailedPreconditionError(
          absl::StrCat(place.plain, " is not on the file system of ", root));
    if (enters_ && place.in_engine) {
      KEELSON_TRY_VALUE(volume, docker_.Run(engine::InspectVolume(place.name)));
      if (volume.path != place.plain || !volume.driver_options.empty())
        return absl::FailedPreconditionError(
            "it was created with driver options, and is not mirrored");
    }
    KEELSON_TRY_VALUE(listing,
                      trees_.Measure(trees_.Resolve(enters_ ? place.plain : place.mirrored)));
    work_->total += listing.bytes;
    inodes_ += listing.inodes;
    absl::Status room =
        trees_.CheckRoom(enters_ ? mount_point_ : place.spares, {work_->total, inodes_});
    if (room.ok() || !enters_) return room;
    return {room.code(), absl::StrCat(room.message(), "; raise `x-size`")};
  }

  absl::Status Pass(const Place& place, rsync::Writers writers) {
    KEELSON_TRY(disk_.MakeDirectory(place.spares, {.mode = 0700}));
    const agent::Trees::CopyOptions options{.from = enters_ ? place.plain : place.mirrored,
                                            .to = enters_ ? place.mirrored : place.spare(),
                                            .lock = place.spares + "/.lock",
                                            .progress = [work = work_](int64_t bytes) {
                                              work->bytes += bytes;
                                              return !work->cancelled;
                                            }};
    return copies_.try_emplace(place.name, trees_.NewCopy(options)).first->second(writers);
  }

  absl::Status CopyLiveOne(const Place& place) { return Pass(place, rsync::Writers::kRunning); }

  absl::Status CopyLastOne(const Place& place) {
    absl::Status status = place.in_engine ? Release(place) : CopyDeliveries(place);
    if (status.ok() && !agent::kMutantConversionSkipsLastPass)
      status = Pass(place, rsync::Writers::kStopped);
    return status.ok() ? trees_.Flush(enters_ ? mount_point_ : place.spares) : status;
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
    KEELSON_TRY_VALUE(containers, docker_.Run(engine::ListAllMounts()));
    for (const engine::ContainerMounts& container : containers) {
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
    KEELSON_TRY_VALUE(volume, docker_.Run(engine::InspectVolume(place.name)));
    volume.labels.erase(kMirrorLabel);
    return disk_.Write(place.labels(), model::EncodeText(volume.labels), {});
  }

  // The alias follows when a container starts, on whichever host has the mirror then.
  absl::Status SetAside(const Place& place) {
    absl::Status status;
    if (!disk_.Exists(place.spare()) && disk_.Exists(place.plain))
      status = disk_.Rename(place.plain, place.spare());
    if (status.ok() && place.in_engine)
      status = docker_.Run(engine::RemoveVolume(place.name)).status();
    return status.ok() || absl::IsNotFound(status) ? trees_.Flush(place.spares) : status;
  }

  // REQUIRES: the alias is removed.
  absl::Status Install(const Place& place) {
    if (!disk_.Exists(place.spare())) return trees_.Flush(place.plain);
    if (place.in_engine) {
      KEELSON_TRY_VALUE(
          labels, model::DecodeText<engine::Labels>(disk_.Read(place.labels()).value_or("{}")));
      const auto made = docker_.Run(engine::CreateVolume({.name = place.name, .labels = labels}));
      if (!made.ok()) return made.status();
    }
    const absl::Status renamed = disk_.Rename(place.spare(), place.plain);
    return renamed.ok() ? trees_.Flush(place.plain) : renamed;
  }

  absl::Status AddReplaced(const Place& place) {
    if (!disk_.Exists(place.spare())) return absl::OkStatus();
    KEELSON_TRY_VALUE(labels,
                      model::DecodeText<engine::Labels>(disk_.Read(place.labels()).value_or("{}")));
    replaced_.push_back(
        {{.name = place.name, .is_directory = !place.in_engine, .labels = labels},
         {place.spare(), agent::FilesOfDirectory(data_directory_, place.name).deliveries}});
    return absl::OkStatus();
  }

  absl::Status RemoveSpare(const Place& place) {
    if (!disk_.Exists(place.spares)) return absl::OkStatus();
    trees_.AwaitCopy(place.spares + "/.lock");
    disk_.RemoveAll(place.spares);
    return disk_.Exists(place.spares) ? absl::UnknownError("can't remove " + place.spares)
                                      : absl::OkStatus();
  }

  agent::Disk& disk_;
  agent::Trees& trees_;
  const engine::BlockingLink& docker_;
  const agent::SharedMoveWork work_;
  const std::string data_directory_;
  const std::string mount_point_;
  const bool enters_;
  int64_t inodes_ = 0;
  std::map<std::string, agent::Trees::CopyPass> copies_;
  std::vector<agent::Trash::Source> replaced_;
};

Future<Done> ConversionReceiver::Run(const agent::SharedMoveWork& work,
                                     absl::Status (Files::*step)()) {
  std::shared_ptr<Files>& kept = files_[work->id];
  if (kept == nullptr) kept = std::make_shared<Files>(context_, docker_, trees_, work);
  auto result = context_.workers.Run([files = kept, step] { return (*files.*step)(); });
  if (step != &Files::CopyLive) files_.erase(work->id);
  return result;
}

absl::StatusOr<Replica*> ConversionReceiver::MountedMirrorOf(const agent::MoveWork& work) const {
  Replica* const replica = volumes_.Mounted(MirrorOfMove(work));
  if (replica == nullptr) return absl::UnavailableError("the mirror is not mounted");
  return replica;
}

Future<Done> ConversionReceiver::Check(agent::SharedMoveWork work) {
  if (EntersMirror(*work) && IsClosed(context_, MirrorOfMove(*work)))
    co_return absl::FailedPreconditionError(kClosedMirrorError);
  for (const auto& entry : work->move.volumes) {
    const auto replica = MountedMirrorOf(*work);
    if (!replica.ok()) co_return replica.status();
    // Prepare would overwrite an outdated copy that a user may still want.
    if (EntersMirror(*work)) KEELSON_AWAIT_OK((*replica)->SetAside(entry.first));
  }
  KEELSON_AWAIT_RESULT(measured, Run(work, &Files::Measure));
  co_return measured;
}

Future<Done> ConversionReceiver::Prepare(agent::SharedMoveWork work) {
  for (const auto& entry : work->move.volumes) {
    Content content{.kind = entry.second.next.kind};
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

Future<Done> ConversionReceiver::Finish(agent::SharedMoveWork work) {
  if (const auto replica = MountedMirrorOf(*work); !replica.ok()) co_return replica.status();
  KEELSON_AWAIT_OK(Run(work, &Files::CopyLast));
  // The last writes of a primary that has been deposed may seem to have succeeded.
  if (const auto replica = MountedMirrorOf(*work); !replica.ok())
    co_return absl::AbortedError("the mirror has failed over");
  co_return Done();
}

Future<Done> ConversionReceiver::Commit(agent::SharedMoveWork work) {
  for (const auto& entry : work->move.volumes)
    KEELSON_AWAIT_OK(volumes_.aliases().Remove(entry.first, entry.second.next.kind));
  KEELSON_AWAIT_RESULT(switched, Run(work, &Files::Switch));
  co_return switched;
}

// If another host has the mirror now, that host lists the volumes as outdated copies.
Future<Done> ConversionReceiver::RemoveFromMirror(agent::SharedMoveWork work,
                                                  agent::Trash::Taker take) {
  for (const auto& entry : work->move.volumes) {
    if (IsClosed(context_, MirrorOfMove(*work)) ||
        FindMirror(context_.view(), MirrorOfMove(*work))->primary != context_.name())
      break;
    const std::optional<model::Volume> valid = NewestVolume(context_.view(), entry.first);
    if (valid && valid->mirror == MirrorOfMove(*work)) continue;
    const auto replica = MountedMirrorOf(*work);
    if (!replica.ok()) co_return replica.status();
    KEELSON_AWAIT_OK(volumes_.RemoveFrom(MirrorOfMove(*work), entry.first, take));
  }
  co_return Done();
}

Future<Done> ConversionReceiver::Undo(agent::SharedMoveWork work) {
  KEELSON_AWAIT_OK(Run(work, &Files::RemoveSpares));
  // No container has used the incomplete copy.
  const agent::Trash::Taker drop = [this](const auto&) {
    return context_.loop().Sleep(absl::ZeroDuration());
  };
  if (EntersMirror(*work)) KEELSON_AWAIT_OK(RemoveFromMirror(work, drop));
  co_return Done();
}

Future<Done> ConversionReceiver::RemoveReplaced(agent::SharedMoveWork work) {
  const agent::Trash::Taker take = [this](agent::Trash::Source source) {
    return context_.host.volumes().trash()->Take(std::move(source),
                                                 agent::Trash::Cause::kConverted);
  };
  const auto find = [files = std::make_shared<Files>(context_, docker_, trees_, work)] {
    return files->FindReplaced();
  };
  KEELSON_AWAIT_VALUE(replaced, context_.workers.Run(find));
  for (const agent::Trash::Source& source : replaced) KEELSON_AWAIT_OK(take(source));
  KEELSON_AWAIT_OK(Run(work, &Files::RemoveSpares));
  if (!EntersMirror(*work)) KEELSON_AWAIT_OK(RemoveFromMirror(work, take));
  co_return Done();
}

}  // namespace keelson::mirror
