// Finds the files of a tree that have changed between two passes of a copy. rsync compares only
// sizes and modification times, which a program can keep the same.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/status/statusor.h"

namespace keelson::rsync {

struct FileStamp {
  uint64_t inode = 0;
  int64_t changed = 0;  // The ctime in nanoseconds.
  bool recent = false;  // A further write might leave `changed` the same.
  bool has_holes = false;
  int64_t size = 0;
};

struct Listing {
  bool is_file = false;  // The tree is a single file. Its path in `files` is empty.
  int64_t bytes = 0;     // The space that the tree occupies.
  int64_t inodes = 0;
  std::map<std::string, FileStamp> files = {};  // The regular files, by their relative paths.
  // A checksum of the paths of all files, directories and links, and of the targets of the links.
  // An agent of release d3e5289 reports neither this nor sizes, and cannot read ranges.
  std::optional<std::string> structure = {};

  // Whether a pass that began after this listing has copied the file as it is `now`.
  bool IsCurrent(const std::string& path, const FileStamp& now) const;
};

enum class Writers { kRunning, kStopped };

// Follows `root` if that is a link, but no link below it. With running writers it first flushes the
// files, because a write to a mapped page changes the ctime only if the page was clean.
absl::StatusOr<Listing> List(const std::string& root, Writers writers);

// Makes the next rsync into `copy` compare the contents of the files that are not current. A file
// that was renamed inside its directory gets its new name, so that rsync need not send it again.
absl::Status MarkChanged(const std::string& copy, const Listing& before, const Listing& now);

// ResourceExhausted if the file system of `path`, or of its nearest parent, cannot hold the data.
absl::Status CheckRoom(const std::string& path, int64_t bytes, int64_t inodes);

// Identifies the file system that CheckRoom examines.
uint64_t DeviceOf(const std::string& path);

// Makes the file system of `path` durable.
absl::Status Flush(const std::string& path);

}  // namespace keelson::rsync
