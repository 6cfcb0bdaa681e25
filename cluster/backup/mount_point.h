// The restore of a host path that is a mount point, and so cannot be renamed. Its former files are
// copied out before the switch, and the restored ones are copied in afterwards.
// A directory that a volume binds is restored in the same way.
#pragma once

#include <functional>
#include <string>

#include "cluster/agent/disk.h"
#include "cluster/agent/volumes/trees.h"

namespace keelson::backup {

// The steps are those of MoveReceiver. They block, and all but Prepare are safe to repeat.
struct MountPointRestore {
  agent::Disk& disk;
  agent::Trees& trees;
  std::string path = {};
  std::string aside = {};  // Receives the former files.
  std::string stage = {};  // Holds the restored files, which have to outlast their run.
  std::function<bool(int64_t bytes)> progress = {};
  bool is_plain_directory = false;  // Then `aside` is on the same disk.

  bool IsMounted() const;
  absl::Status Prepare(const std::string& fetched) const;
  absl::Status Finish() const;
  absl::Status Commit() const;
  // REQUIRES: Commit will not run again, not even after a power loss.
  void RemoveStage() const;
};

// Whether the directory is empty, except for the empty lost+found of a new file system.
bool IsVacant(const agent::Disk& disk, const agent::Trees& trees, const std::string& directory);

}  // namespace keelson::backup
