// The files of a host's trash. TRASH.md has their layout.
#pragma once

#include <optional>
#include <string>

#include "cluster/agent/disk.h"
#include "cluster/agent/volumes/trees.h"
#include "cluster/model/deleted_volume.h"

namespace keelson::agent {

// The files of a volume outside the trash.
struct VolumeFiles {
  std::string data = {};
  std::optional<std::string> deliveries = {};  // Of a project's directory. It may not exist.
};

// Any thread, but one at a time for an entry. All functions block, and their changes are durable.
// `at` is the directory of an entry.
class TrashFiles {
 public:
  enum class Transfer { kRename, kCopy };

  // Both outlive it.
  TrashFiles(Disk& disk, Trees& trees) : disk_(disk), trees_(trees) {}

  // The directories of the entries. Each is on the file system of its volumes.
  std::string BinOfEngine(const std::string& engine_directory) const;
  std::string BinOfAgent(const std::string& data_directory) const;

  static std::string DataIn(const std::string& at) { return at + "/data"; }
  // NotFound if `at` holds only the remains of an interrupted step.
  absl::StatusOr<model::DeletedVolume> Read(const std::string& at) const;

  absl::Status Put(const VolumeFiles& from, Transfer transfer, const model::DeletedVolume& entry,
                   const std::string& at) const;
  // Replaces only an empty directory. It is safe to repeat.
  absl::Status TakeOut(const std::string& at, const VolumeFiles& to) const;
  absl::Status Erase(const std::string& at) const;

 private:
  bool IsOnOtherFileSystem(const std::string& directory) const;
  absl::Status CopyIn(const std::string& from, const std::string& at) const;
  absl::Status CopyDeliveries(const std::string& from, const std::string& to) const;
  absl::Status RenameDurably(const std::string& from, const std::string& to) const;

  Disk& disk_;
  Trees& trees_;
};

}  // namespace keelson::agent
