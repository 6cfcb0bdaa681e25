// A host's disk with the file systems of its mounted mirrors. Their directories are the same on all
// hosts; only the numbers of the DRBD model are replicated.
#pragma once

#include <functional>
#include <string>
#include <utility>

#include "tests/cluster/fake_disk.h"

namespace keelson::testing {

class MountedDisk final : public agent::Disk {
 public:
  // `find` returns the disk that has a path, or null below a mount point without a file system.
  MountedDisk(std::function<FakeDisk*(const std::string& path)> find,
              std::function<void(const std::string& path)> before_change)
      : find_(std::move(find)), before_change_(std::move(before_change)) {
    unmounted_.SetFull(true);
  }

  absl::StatusOr<std::string> Read(const std::string& path) const override {
    return At(path).Read(path);
  }
  bool Exists(const std::string& path) const override { return At(path).Exists(path); }
  std::vector<std::string> List(const std::string& path) const override {
    return At(path).List(path);
  }
  absl::StatusOr<bool> IsInMemory(const std::string& path) const override {
    return At(path).IsInMemory(path);
  }
  std::optional<std::string> MountPointOf(const std::string& path) const override {
    return At(path).MountPointOf(path);
  }
  absl::Status Write(const std::string& path, std::string_view text,
                     const agent::Ownership& owner) override {
    return Changing(path).Write(path, text, owner);
  }
  absl::Status WriteEvenIfFull(const std::string& path, std::string_view text,
                               const agent::Ownership& owner) override {
    return Changing(path).WriteEvenIfFull(path, text, owner);
  }
  absl::Status WriteUnsynced(const std::string& path, std::string_view text) override {
    return Changing(path).WriteUnsynced(path, text);
  }
  absl::Status MakeDirectory(const std::string& path, const agent::Ownership& owner) override {
    return Changing(path).MakeDirectory(path, owner);
  }
  absl::Status MakeLink(const std::string& path, const std::string& target,
                        const agent::Ownership& owner) override {
    return Changing(path).MakeLink(path, target, owner);
  }
  absl::Status Rename(const std::string& from, const std::string& to) override {
    return Changing(from).Rename(from, to);
  }
  void RemoveAll(const std::string& path) override { Changing(path).RemoveAll(path); }

  FakeDisk& At(const std::string& path) const {
    FakeDisk* const disk = find_(path);
    return disk != nullptr ? *disk : unmounted_;
  }
  FakeDisk& Changing(const std::string& path) const {
    before_change_(path);
    return At(path);
  }

 private:
  const std::function<FakeDisk*(const std::string&)> find_;
  const std::function<void(const std::string&)> before_change_;
  mutable FakeDisk unmounted_;
};

}  // namespace keelson::testing
