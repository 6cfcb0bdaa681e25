#include "cluster/agent/volumes/trash_files.h"

#include "base/check.h"
#include "cluster/agent/mutants.h"
#include "cluster/model/codec.h"

namespace keelson::agent {
namespace {

constexpr char kEntryFile[] = "/entry.json";
constexpr char kDeliveriesFile[] = "/delivered";

}  // namespace

bool TrashFiles::IsOnOtherFileSystem(const std::string& directory) const {
  return disk_.Exists(directory) &&
         disk_.MountPointOf(directory) != disk_.MountPointOf(DirectoryOf(directory));
}

// At its next start, the engine takes every directory in `volumes` for a volume.
std::string TrashFiles::BinOfEngine(const std::string& engine_directory) const {
  const std::string volumes = engine_directory + "/volumes";
  return IsOnOtherFileSystem(volumes) ? volumes + "/keelson-trash/_data"
                                      : engine_directory + "/keelson-trash";
}

std::string TrashFiles::BinOfAgent(const std::string& data_directory) const {
  const std::string volumes = data_directory + "/data";
  return IsOnOtherFileSystem(volumes) ? volumes + "/.trash" : data_directory + "/trash";
}

absl::StatusOr<model::DeletedVolume> TrashFiles::Read(const std::string& at) const {
  const auto text = disk_.Read(at + kEntryFile);
  if (!text.ok()) return text.status();
  if (!disk_.Exists(DataIn(at))) return absl::NotFoundError(at + " has no data");
  auto entry = model::DecodeText<model::DeletedVolume>(*text);
  if (entry.ok() && at.ends_with("/" + entry->id())) return entry;
  return absl::DataLossError(at + kEntryFile + " is damaged");
}

absl::Status TrashFiles::RenameDurably(const std::string& from, const std::string& to) const {
  absl::Status status = disk_.Rename(from, to);
  if (status.ok()) status = trees_.SyncDirectory(DirectoryOf(to));
  return status.ok() ? trees_.SyncDirectory(DirectoryOf(from)) : status;
}

absl::Status TrashFiles::CopyDeliveries(const std::string& from, const std::string& to) const {
  const auto text = disk_.Read(from);
  if (absl::IsNotFound(text.status())) return absl::OkStatus();
  absl::Status status =
      text.ok() ? disk_.MakeDirectory(DirectoryOf(to), {.mode = 0700}) : text.status();
  return status.ok() ? disk_.Write(to, *text, {.mode = 0600}) : status;
}

absl::Status TrashFiles::CopyIn(const std::string& from, const std::string& at) const {
  const std::string partial = at + "/partial";
  const auto size = trees_.Measure(from);
  absl::Status status = size.ok() ? trees_.CheckRoom(at, *size) : size.status();
  if (status.ok()) status = trees_.NewCopy({from, partial, at + "/lock"})(rsync::Writers::kStopped);
  if (status.ok()) status = trees_.Flush(at);
  if (status.ok() && !disk_.Exists(from)) return absl::AbortedError(from + " is no longer mounted");
  return status.ok() ? RenameDurably(partial, DataIn(at)) : status;
}

absl::Status TrashFiles::Put(const VolumeFiles& from, Transfer transfer,
                             const model::DeletedVolume& entry, const std::string& at) const {
  if (disk_.Exists(at)) return absl::AbortedError(at + " exists already");
  const std::string bin = DirectoryOf(at);
  absl::Status status = disk_.MakeDirectory(bin, {.mode = 0700});
  // Data without a description would count as the remains of an erasure.
  if (status.ok()) {
    status = kMutantTrashEntryNotSynced
                 ? disk_.WriteUnsynced(at + kEntryFile, model::EncodeText(entry))
                 : disk_.Write(at + kEntryFile, model::EncodeText(entry), {.mode = 0600});
  }
  if (status.ok() && from.deliveries)
    status = CopyDeliveries(*from.deliveries, at + kDeliveriesFile);
  if (status.ok()) status = trees_.SyncDirectory(bin);
  if (status.ok()) status = trees_.SyncDirectory(DirectoryOf(bin));
  if (status.ok())
    status =
        transfer == Transfer::kCopy ? CopyIn(from.data, at) : RenameDurably(from.data, DataIn(at));
  if (!status.ok() && disk_.Exists(from.data)) disk_.RemoveAll(at);
  return status;
}

absl::Status TrashFiles::TakeOut(const std::string& at, const VolumeFiles& to) const {
  if (!disk_.Exists(DataIn(at))) {
    return disk_.Exists(at) && disk_.Exists(to.data) ? trees_.SyncDirectory(DirectoryOf(to.data))
                                                     : absl::NotFoundError(at + " has disappeared");
  }
  absl::Status status;
  if (!disk_.Exists(DirectoryOf(to.data)))
    status = disk_.MakeDirectory(DirectoryOf(to.data), {.mode = 0755});
  if (status.ok() && to.deliveries) status = CopyDeliveries(at + kDeliveriesFile, *to.deliveries);
  // The engine does not sync the directory of a new volume.
  if (status.ok()) status = trees_.SyncDirectory(DirectoryOf(DirectoryOf(to.data)));
  // A link cannot replace a directory.
  if (status.ok() && trees_.IsLink(DataIn(at)) && disk_.List(to.data).empty())
    disk_.RemoveAll(to.data);
  return status.ok() ? RenameDurably(DataIn(at), to.data) : status;
}

absl::Status TrashFiles::Erase(const std::string& at) const {
  KEELSON_CHECK(at.find('@', at.rfind('/')) != std::string::npos,
                "the trash erases only its entries");
  // An entry that has lost some of its files must never be undeleted.
  disk_.RemoveAll(at + kEntryFile);
  if (!disk_.Exists(at + kEntryFile) && trees_.SyncDirectory(at).ok()) disk_.RemoveAll(at);
  return disk_.Exists(at) ? absl::UnknownError("can't delete all of " + at) : absl::OkStatus();
}

}  // namespace keelson::agent
