// The part of the disk seam that measures, copies and exchanges whole volumes. Tests put
// tests/hosts/fake_trees.h behind it.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "cluster/drivers/rsync/listing.h"

namespace keelson::agent {

struct TreeSize {
  int64_t bytes = 0;
  int64_t inodes = 0;
};

// Any thread; all functions block. A tree is a directory or a single file.
class Trees {
 public:
  // As in rsync::Copy.
  struct CopyOptions {
    std::string from = {};
    std::string to = {};
    std::string lock = {};
    std::function<bool(int64_t bytes)> progress = [](int64_t) { return true; };
  };
  using CopyPass = std::function<absl::Status(rsync::Writers)>;

  virtual ~Trees() = default;

  // Follows the links in as much of `path` as exists.
  virtual std::string Resolve(const std::string& path) const = 0;
  virtual bool IsEmpty(const std::string& path) const = 0;
  // These three do not follow a link at the end of `path`.
  virtual bool IsLink(const std::string& path) const = 0;
  virtual std::optional<int64_t> InodeOf(const std::string& path) const = 0;
  virtual absl::StatusOr<TreeSize> Measure(const std::string& path) const = 0;
  // As rsync::CheckRoom.
  virtual absl::Status CheckRoom(const std::string& path, const TreeSize& size) const = 0;

  virtual CopyPass NewCopy(const CopyOptions& options) = 0;
  // Waits until the copy that an earlier agent began with this lock has ended.
  virtual void AwaitCopy(const std::string& lock) = 0;
  // Atomic. Renames `from` if `to` does not exist. Some file systems, such as NFS, cannot do it.
  virtual absl::Status Exchange(const std::string& from, const std::string& to) = 0;

  // Makes the names in one directory durable.
  virtual absl::Status SyncDirectory(const std::string& path) = 0;
  // Makes the whole file system of `path` durable.
  virtual absl::Status Flush(const std::string& path) = 0;
};

// REQUIRES: `path` is absolute, and does not end with a slash.
inline std::string DirectoryOf(const std::string& path) {
  const size_t slash = path.rfind('/');
  return slash == 0 ? "/" : path.substr(0, slash);
}

}  // namespace keelson::agent
