#include "cluster/backup/restore_receiver.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <cstdio>
#include <filesystem>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/files.h"
#include "cluster/backup/restore_plan.h"
#include "cluster/engine/volume_api.h"
#include "cluster/model/codec.h"
#include "cluster/rsync/copy.h"

namespace keelson::backup {
namespace {

struct RestoreNote {
  int64_t inode = 0;
  bool had_volume = false;
  std::optional<std::string> deliveries = {};
};

void Describe(model::Fields<RestoreNote>& field) {
  field("inode", &RestoreNote::inode, model::kRequired);
  field("had_volume", &RestoreNote::had_volume);
  field("deliveries", &RestoreNote::deliveries);
}

std::optional<int64_t> InodeOf(const std::string& path) {
  struct stat facts {};
  if (lstat(path.c_str(), &facts) != 0) return std::nullopt;
  return static_cast<int64_t>(facts.st_ino);
}

bool IsMountPoint(const std::string& path) {
  struct statx facts {};
  return statx(AT_FDCWD, path.c_str(), AT_SYMLINK_NOFOLLOW, 0, &facts) == 0 &&
         (facts.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
}

// Some file systems, such as NFS, cannot do this.
absl::Status ExchangePaths(const std::string& from, const std::string& to) {
  if (renameat2(AT_FDCWD, from.c_str(), AT_FDCWD, to.c_str(),
                PathExists(to) ? RENAME_EXCHANGE : 0) == 0)
    return absl::OkStatus();
  return absl::ErrnoToStatus(errno, absl::StrCat("can't exchange ", from, " and ", to));
}

// Commit must not find that out after the switch.
absl::Status CheckExchange(const std::string& directory) {
  absl::Status result = CreatePrivateDirectory(directory + "/a");
  if (result.ok()) result = CreatePrivateDirectory(directory + "/b");
  if (result.ok()) result = ExchangePaths(directory + "/a", directory + "/b");
  RemoveTree(directory);
  return result;
}

}  // namespace

// One volume of a move. Each step is safe to repeat.
class RestoreReceiver::Placement {
 public:
  Placement(const Site& site, const agent::MoveWork& work, const std::string& name)
      : site_(site),
        work_(work),
        name_(name),
        next_(work.move.volumes.at(name).next),
        aside_(SetAsideName(name, next_)),
        note_(site.Notes(absl::StrCat("restores/", next_.generation, "-", FileNameOf(name)))) {}

  absl::Status Check() const {
    if (PathExists(AsidePath().value_or("")))
      return absl::AlreadyExistsError(absl::StrCat("the host has ", aside_, " already; try again"));
    if (is_in_engine()) return CheckEngineVolume();
    const auto path = site_.PathOf(name_, next_);
    if (!path.ok()) return path.status();
    if (IsMountPoint(*path))
      return absl::FailedPreconditionError(
          *path + " is a mount point, and cannot be set aside; restore it with restic");
    std::error_code error;
    if (next_.kind != model::DataKind::kHostPath || is_recorded_here() || !PathExists(*path) ||
        std::filesystem::is_empty(*path, error))
      return absl::OkStatus();
    return absl::AlreadyExistsError(*path +
                                    " has other data; move that away, or choose another host");
  }

  absl::Status Prepare() const {
    if (PathExists(note_)) return absl::OkStatus();
    const auto fetched = work_.move.parameters.find(name_);
    if (fetched == work_.move.parameters.end() || !PathExists(fetched->second))
      return absl::AbortedError("the restore was interrupted; run it again");
    RestoreNote note{.had_volume = PathExists(site_.PathOf(name_, next_).value_or(""))};
    const auto deliveries =
        ReadFileContent(std::filesystem::path(fetched->second).replace_filename(kDeliveriesEntry));
    if (deliveries.ok()) note.deliveries = *deliveries;
    if (absl::Status status = CreateInEngine(aside_); !status.ok()) return status;
    const auto aside = AsidePath();
    if (!aside.ok()) return aside.status();
    if (absl::Status status = Fill(fetched->second, *aside); !status.ok()) return status;
    if (absl::Status status = rsync::Flush(*aside); !status.ok()) return status;
    note.inode = InodeOf(*aside).value_or(0);
    return WriteNote(note_, model::EncodeText(note));
  }

  absl::Status Finish() const {
    const auto note = ReadNote();
    const auto aside = note.ok() ? AsidePath() : note.status();
    if (!aside.ok() || InodeOf(*aside) == note->inode) return aside.status();
    return absl::DataLossError(*aside + " was removed during the restore");
  }

  absl::Status Commit() const {
    const auto note = ReadNote();
    if (!note.ok()) return absl::IsNotFound(note.status()) ? absl::OkStatus() : note.status();
    if (absl::Status status = CreateInEngine(name_); !status.ok()) return status;
    const auto path = site_.PathOf(name_, next_);
    if (!path.ok()) return path.status();
    absl::Status result;
    if (InodeOf(*path) != note->inode) {
      const auto aside = AsidePath();
      result = aside.ok() ? ExchangePaths(*aside, *path) : aside.status();
    }
    if (result.ok() && next_.kind == model::DataKind::kProjectDirectory) {
      RemoveTree(site_.DeliveriesOf(name_));
      if (note->deliveries) result = WriteNote(site_.DeliveriesOf(name_), *note->deliveries);
    }
    if (result.ok()) result = rsync::Flush(*path);
    if (result.ok() && !note->had_volume && EntriesOf(AsidePath().value_or("")).empty())
      result = RemoveAside();
    if (result.ok()) RemoveTree(note_);
    return result;
  }

  absl::Status RemoveAside() const {
    RemoveTree(note_);
    if (is_in_engine()) {
      const absl::Status removed = site_.docker.Run(engine::RemoveVolume(aside_)).status();
      return absl::IsNotFound(removed) ? absl::OkStatus() : removed;
    }
    if (const auto aside = AsidePath(); aside.ok()) RemoveTree(*aside);
    return absl::OkStatus();
  }

 private:
  bool is_in_engine() const {
    return next_.kind == model::DataKind::kNamedVolume ||
           next_.kind == model::DataKind::kAnonymousVolume;
  }
  bool is_recorded_here() const {
    return work_.move.from == next_.host && work_.move.volumes.at(name_).replaces != 0;
  }

  absl::StatusOr<RestoreNote> ReadNote() const {
    const auto text = ReadFileContent(note_);
    return text.ok() ? model::DecodeText<RestoreNote>(*text) : text.status();
  }

  absl::StatusOr<std::string> AsidePath() const {
    if (is_in_engine()) return site_.PathOf(aside_, next_);
    const auto path = site_.PathOf(name_, next_);
    if (!path.ok()) return path.status();
    return SetAsideName(*path, next_);
  }

  absl::Status CheckEngineVolume() const {
    auto volume = site_.docker.Run(engine::InspectVolume(name_));
    if (!volume.ok()) return absl::IsNotFound(volume.status()) ? absl::OkStatus() : volume.status();
    if (volume->driver != "local" || !volume->driver_options.empty() || IsMountPoint(volume->path))
      return absl::FailedPreconditionError(
          name_ + " is not a plain volume on this host; choose another host");
    if (is_recorded_here() || volume->labels[engine::kProjectLabel] == next_.owner.app().str())
      return absl::OkStatus();
    return absl::AlreadyExistsError(
        absl::StrCat("the host has a volume ", name_, " of another owner"));
  }

  absl::Status CreateInEngine(const std::string& name) const {
    if (!is_in_engine()) return absl::OkStatus();
    return site_.docker
        .Run(engine::CreateVolume(
            {.name = name, .labels = {{engine::kProjectLabel, next_.owner.app().str()}}}))
        .status();
  }

  absl::Status Fill(const std::string& fetched, const std::string& aside) const {
    if (absl::Status status = CheckExchange(aside); !status.ok()) return status;
    if (rename(fetched.c_str(), aside.c_str()) == 0) return absl::OkStatus();
    if (errno != EXDEV) return absl::ErrnoToStatus(errno, "can't create " + aside);
    const auto listing = rsync::List(fetched, rsync::Writers::kStopped);
    if (!listing.ok()) return listing.status();
    if (absl::Status status = rsync::CheckRoom(aside, listing->bytes, listing->inodes);
        !status.ok())
      return status;
    rsync::Copy copy(rsync::LocalSource(fetched),
                     {.target = aside, .lock = fetched + ".lock", .progress = [this](int64_t) {
                        return !work_.cancelled;
                      }});
    if (absl::Status status = copy.Pass(rsync::Writers::kStopped); !status.ok()) return status;
    // If the run ends meanwhile, its directory is renamed before any file is deleted.
    return PathExists(fetched) ? absl::OkStatus()
                               : absl::AbortedError("the restore was interrupted; run it again");
  }

  const Site& site_;
  const agent::MoveWork& work_;
  const std::string& name_;
  const model::Volume& next_;
  const std::string aside_;
  const std::string note_;
};

client::Future<client::Done> RestoreReceiver::ForEachVolume(agent::SharedMoveWork work,
                                                            absl::Status (Placement::*step)()
                                                                const) {
  return workers_.Run([this, shared = std::move(work), step] {
    for (const auto& [name, volume] : shared->move.volumes) {
      if (IsPartOfAnother(shared->move, name)) continue;
      if (absl::Status status = (Placement(site_, *shared, name).*step)(); !status.ok())
        return status;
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
  return ForEachVolume(std::move(work), &Placement::RemoveAside);
}

}  // namespace keelson::backup
