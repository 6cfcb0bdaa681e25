// The trees of a MountedDisk. Only files with the name kRows occupy space.
#pragma once

#include <functional>
#include <string>
#include <utility>

#include "base/disk_shortage.h"
#include "cluster/agent/volumes/trees.h"
#include "tests/hosts/mounted_disk.h"

namespace keelson::testing {

class FakeTrees final : public agent::Trees {
 public:
  static constexpr char kRows[] = "/rows";
  static constexpr int64_t kRowsBytes = int64_t{256} << 20;

  FakeTrees(MountedDisk& disk, std::function<int64_t(const std::string& path)> free_bytes)
      : disk_(disk), free_bytes_(std::move(free_bytes)) {}

  std::string Resolve(const std::string& path) const override { return path; }
  bool IsEmpty(const std::string& path) const override { return disk_.List(path).empty(); }
  bool IsLink(const std::string& /*path*/) const override { return false; }
  std::optional<int64_t> InodeOf(const std::string& path) const override {
    return disk_.At(path).InodeOf(path);
  }
  absl::StatusOr<agent::TreeSize> Measure(const std::string& path) const override {
    if (!disk_.Exists(path)) return absl::NotFoundError(path);
    return agent::TreeSize{disk_.Exists(path + kRows) ? kRowsBytes : 0};
  }
  absl::Status CheckRoom(const std::string& path, const agent::TreeSize& size) const override {
    const int64_t lack = size.bytes + (int64_t{768} << 20) - free_bytes_(path);
    return lack > 0 ? ShortageError({"/var", lack}, "no room at " + path) : absl::OkStatus();
  }

  CopyPass NewCopy(const CopyOptions& options) override {
    return [this, options](rsync::Writers) {
      if (!disk_.Exists(options.from)) return absl::NotFoundError(options.from);
      absl::Status status = disk_.MakeDirectory(options.to, {});
      // An interrupted pass leaves a copy that is neither the old nor the new one.
      disk_.RemoveAll(options.to + kRows);
      const auto rows = disk_.Read(options.from + kRows);
      if (status.ok() && rows.ok()) status = disk_.WriteUnsynced(options.to + kRows, *rows);
      return status;
    };
  }
  void AwaitCopy(const std::string& /*lock*/) override {}
  absl::Status Exchange(const std::string& from, const std::string& to) override {
    FakeDisk& disk = disk_.Changing(from);
    if (!disk.Exists(from) || !disk.Exists(to)) return disk.Rename(from, to);
    absl::Status status = disk.Rename(to, "/exchanged");
    status.Update(disk.Rename(from, to));
    status.Update(disk.Rename("/exchanged", from));
    return status;
  }

  absl::Status SyncDirectory(const std::string& path) override {
    return disk_.Changing(path).Exists(path) ? absl::OkStatus() : absl::NotFoundError(path);
  }
  absl::Status Flush(const std::string& path) override {
    disk_.Changing(path).Flush();
    return SyncDirectory(path);
  }

 private:
  MountedDisk& disk_;
  const std::function<int64_t(const std::string&)> free_bytes_;
};

}  // namespace keelson::testing
