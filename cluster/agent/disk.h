// The seam between an agent and its files. Tests put tests/cluster/fake_disk.h behind it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace keelson::agent {

struct Ownership {
  int64_t mode = 0644;
  int64_t uid = 0;
  int64_t gid = 0;
};

// Any thread. Paths are absolute. All that write, except Rename, create missing parents. An error
// names the path, and is FailedPrecondition unless stated otherwise.
class Disk {
 public:
  virtual ~Disk() = default;

  // NotFound if the file does not exist.
  virtual absl::StatusOr<std::string> Read(const std::string& path) const = 0;
  virtual bool Exists(const std::string& path) const = 0;
  // Returns the names in a directory, or none if the directory does not exist.
  virtual std::vector<std::string> List(const std::string& directory) const = 0;
  // Whether the directory is on a file system that lives in memory, such as a tmpfs.
  virtual absl::StatusOr<bool> IsInMemory(const std::string& directory) const = 0;
  // Returns the directory at which the file system of `path` is mounted, if `path` exists.
  virtual std::optional<std::string> MountPointOf(const std::string& path) const = 0;

  // Replaces the file atomically, and waits for the device. Call it on a worker thread.
  virtual absl::Status Write(const std::string& path, std::string_view text,
                             const Ownership& owner) = 0;
  // Like Write, but takes the agent's spare space if the disk is full. The space suffices only for
  // small files in the agent's directory.
  virtual absl::Status WriteEvenIfFull(const std::string& path, std::string_view text,
                                       const Ownership& owner) = 0;
  // Replaces the file atomically for other processes, but a power loss may destroy it.
  virtual absl::Status WriteUnsynced(const std::string& path, std::string_view text) = 0;
  virtual absl::Status MakeDirectory(const std::string& path, const Ownership& owner) = 0;
  virtual absl::Status MakeLink(const std::string& path, const std::string& target,
                                const Ownership& owner) = 0;
  // Atomic, for files and directories.
  virtual absl::Status Rename(const std::string& from, const std::string& to) = 0;
  // Removes a file or a whole directory, as far as that is possible.
  virtual void RemoveAll(const std::string& path) = 0;
};

}  // namespace keelson::agent
