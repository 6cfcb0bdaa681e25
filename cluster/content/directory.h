// A directory tree that containers or users may change at any time. No function follows a symbolic
// link inside the tree, so a container cannot lead the agent to a file outside of it.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/content/blobs.h"
#include "cluster/content/manifest.h"

namespace keelson::content {

// An entry as it is on the disk. A socket, pipe or device is a file whose `value` is empty.
struct Found {
  Entry entry = {};
  std::string version = {};  // Changes with each change of a file or link.
};

// Paths are relative. Errors name the path, and are FailedPrecondition unless stated otherwise.
class Directory {
 public:
  // Passes the content of a file to a sink.
  using Source = std::function<absl::Status(const Sink& sink)>;

  // `root` itself may be a symbolic link.
  explicit Directory(std::string root) : root_(std::move(root)) {}

  // Returns nothing if the path does not exist, or if one of its parents is not a directory.
  // Reads a file to compute its digest, and passes the content to `sink` if that is set.
  absl::StatusOr<std::optional<Found>> Look(const std::string& path, const Sink& sink = {}) const;
  // The same without reading a file.
  absl::StatusOr<std::optional<Found>> Stat(const std::string& path) const;
  absl::StatusOr<std::vector<std::string>> List(const std::string& path) const;

  // Creates the entry atomically. Aborted unless the path is still as `before` describes it.
  absl::Status Put(const std::string& path, const Entry& entry, const std::optional<Found>& before,
                   const Source& source) const;
  // Replaces the content of a file and keeps its inode, to which mounts of a single file refer.
  absl::Status Overwrite(const std::string& path, const Entry& entry, const Found& before,
                         const Source& source) const;
  // Removes a file, a link or an empty directory. Aborted as Put is.
  absl::Status Remove(const std::string& path, const Found& before) const;
  absl::Status SetOwner(const std::string& path, const Entry& entry) const;
  // Makes the names in a directory durable.
  absl::Status Sync(const std::string& path) const;

 private:
  OwnedFd OpenDirectory(const std::string& path) const;
  OwnedFd Open(const std::string& path, int flags) const;
  absl::Status CheckUnchanged(const std::string& path, const Found& before) const;
  absl::Status Make(const std::string& path, const Entry& entry, const Source& source) const;
  absl::Status Fill(const OwnedFd& file, const std::string& path, const Source& source) const;
  absl::Status Error(const std::string& path) const { return SystemError(Join(root_, path)); }

  std::string root_;
};

// Lists the file or directory at the absolute `path`, without sockets, pipes and devices.
absl::StatusOr<Manifest> Scan(const std::string& path,
                              const std::function<void(uint64_t bytes_read)>& progress);

}  // namespace keelson::content
