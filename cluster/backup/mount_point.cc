#include "cluster/backup/mount_point.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/disk_shortage.h"
#include "base/try.h"
#include "cluster/model/volume.h"

namespace keelson::backup {
namespace {

std::string StagedData(const MountPointRestore& restore) { return restore.stage + "/data"; }
std::string StageLock(const MountPointRestore& restore) { return restore.stage + "/lock"; }

// After a reboot, the disk may not be mounted yet.
absl::Status CheckBothPresent(const MountPointRestore& restore) {
  if (restore.is_plain_directory &&
      !(restore.disk.Exists(restore.path) && restore.disk.Exists(restore.aside)))
    return absl::UnavailableError(restore.path + " or its copy has disappeared; mount its disk");
  if (!restore.is_plain_directory && !restore.IsMounted())
    return absl::UnavailableError(restore.path + " is no longer a mount point; mount its disk");
  if (restore.disk.Exists(StagedData(restore))) return absl::OkStatus();
  return absl::UnavailableError("the restored files are no longer in " + restore.stage);
}

absl::Status CopyDurably(const MountPointRestore& restore, const std::string& from,
                         const std::string& to, rsync::Writers writers) {
  KEELSON_TRY(restore.trees.NewCopy({from, to, StageLock(restore), restore.progress})(writers));
  return restore.trees.Flush(to);
}

absl::Status CheckRoomForBoth(const MountPointRestore& restore, const std::string& fetched) {
  KEELSON_TRY_VALUE(former, restore.trees.Measure(restore.path));
  KEELSON_TRY_VALUE(next, restore.trees.Measure(fetched));
  if (next.bytes > former.bytes) {
    KEELSON_TRY(restore.trees.CheckRoom(
        restore.path,
        {next.bytes - former.bytes, std::max<int64_t>(next.inodes - former.inodes, 0)}));
  }
  absl::Status room = restore.trees.CheckRoom(restore.aside, former);
  const auto shortage = ShortageOf(room);
  if (!shortage) return room;
  return ShortageError(*shortage,
                       absl::StrCat("the present files of the mount point ", restore.path,
                                    " are kept beside it, but ", room.message(),
                                    "; free some space, or move those files away"));
}

}  // namespace

bool IsVacant(const agent::Disk& disk, const agent::Trees& trees, const std::string& directory) {
  return trees.IsEmpty(directory) ||
         (disk.List(directory) == std::vector<std::string>{"lost+found"} &&
          trees.IsEmpty(directory + "/lost+found"));
}

bool MountPointRestore::IsMounted() const { return disk.MountPointOf(path) == path; }

absl::Status MountPointRestore::Prepare(const std::string& fetched) const {
  KEELSON_TRY(disk.MakeDirectory(stage, {.mode = 0700}));
  for (const std::string& place : {agent::DirectoryOf(stage), agent::DirectoryOf(aside)}) {
    KEELSON_TRY_VALUE(is_in_memory, disk.IsInMemory(place));
    if (!is_in_memory && !model::IsAtOrBelow(trees.Resolve(place), path)) continue;
    return absl::FailedPreconditionError(absl::StrCat("a restore of the mount point ", path,
                                                      " needs ", place, " to be on another disk"));
  }
  KEELSON_TRY(CheckRoomForBoth(*this, fetched));
  KEELSON_TRY(disk.Rename(fetched, StagedData(*this)));
  KEELSON_TRY(trees.Flush(stage));
  return CopyDurably(*this, path, aside, rsync::Writers::kRunning);
}

absl::Status MountPointRestore::Finish() const {
  KEELSON_TRY(CheckBothPresent(*this));
  // Commit must not find out after the switch that the disk is read-only, or refuses owners.
  const std::string probe = path + "/.keelson-restoring";
  disk.RemoveAll(probe);
  const absl::Status writable = disk.MakeDirectory(probe, {.mode = 0700, .uid = 1, .gid = 1});
  disk.RemoveAll(probe);
  KEELSON_TRY(writable);
  return CopyDurably(*this, path, aside, rsync::Writers::kStopped);
}

absl::Status MountPointRestore::Commit() const {
  KEELSON_TRY(CheckBothPresent(*this));
  absl::Status copied = CopyDurably(*this, StagedData(*this), path, rsync::Writers::kStopped);
  if (!absl::IsResourceExhausted(copied)) return copied;
  // A copy lets some files grow before it deletes others.
  for (const std::string& name : disk.List(path)) disk.RemoveAll(absl::StrCat(path, "/", name));
  return CopyDurably(*this, StagedData(*this), path, rsync::Writers::kStopped);
}

void MountPointRestore::RemoveStage() const {
  if (!disk.Exists(stage)) return;
  trees.AwaitCopy(StageLock(*this));
  disk.RemoveAll(stage);
}

}  // namespace keelson::backup
