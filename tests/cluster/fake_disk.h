// A Disk in memory that can fill up and lose power. disk_test.cc holds it against LocalDisk.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/agent/disk.h"

namespace keelson::testing {

// One thread.
class FakeDisk final : public agent::Disk {
 public:
  // Everything in and below this directory is on a file system in memory.
  static constexpr char kMemory[] = "/run";

  absl::StatusOr<std::string> Read(const std::string& path) const override;
  bool Exists(const std::string& path) const override { return entries_.contains(path); }
  std::vector<std::string> List(const std::string& directory) const override;
  absl::StatusOr<bool> IsInMemory(const std::string& directory) const override;
  std::optional<std::string> MountPointOf(const std::string& path) const override;
  absl::Status Write(const std::string& path, std::string_view text,
                     const agent::Ownership& owner) override;
  absl::Status WriteEvenIfFull(const std::string& path, std::string_view text,
                               const agent::Ownership& owner) override;
  absl::Status WriteUnsynced(const std::string& path, std::string_view text) override;
  absl::Status MakeDirectory(const std::string& path, const agent::Ownership& owner) override;
  absl::Status MakeLink(const std::string& path, const std::string& target,
                        const agent::Ownership& owner) override;
  absl::Status Rename(const std::string& from, const std::string& to) override;
  void RemoveAll(const std::string& path) override;

  // While the disk is full, nothing can be created or written outside kMemory.
  void SetFull(bool full) { full_ = full; }
  // Whether WriteEvenIfFull is an exception to that.
  void SetSpareSpace(bool has_spare) { has_spare_ = has_spare; }
  // The directory that is a file system of its own. Its content does not change.
  void SetMounted(std::optional<std::string> directory) { mounted_ = std::move(directory); }
  // Drops everything in kMemory, and the files that were not synced.
  void LosePower();

  // Whether `path` is a link to an absolute path that does not exist.
  bool Dangles(const std::string& path) const;

  // Syncs all files.
  void Flush();
  // Works even on a full disk.
  void AddDirectory(const std::string& path);
  std::optional<int64_t> InodeOf(const std::string& path) const;
  // Their contents, by path.
  std::map<std::string, std::string> FilesEndingIn(std::string_view suffix) const;

  // REQUIRES: the path exists.
  const agent::Ownership& OwnerOf(const std::string& path) const { return entries_.at(path).owner; }
  int failed_writes() const { return failed_writes_; }

 private:
  struct Entry {
    enum class Kind { kDirectory, kFile, kUnsyncedFile, kLink };
    Kind kind = Kind::kDirectory;
    std::string content = {};  // of a link: its target
    agent::Ownership owner = {.mode = 0755};
    mutable int64_t inode = 0;  // Assigned when it is first read.
  };

  absl::Status Create(const std::string& path, Entry entry);

  std::map<std::string, Entry> entries_;  // by path; every parent is there, too
  std::optional<std::string> mounted_;
  bool full_ = false;
  bool has_spare_ = false;
  int failed_writes_ = 0;
  mutable int64_t last_inode_ = 0;
};

}  // namespace keelson::testing
