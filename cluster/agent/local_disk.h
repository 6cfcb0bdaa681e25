// The Disk of a real host.
#pragma once

#include <mutex>

#include "cluster/agent/disk.h"

namespace keelson::agent {

class LocalDisk final : public Disk {
 public:
  LocalDisk() = default;
  // Allocates the spare space of WriteEvenIfFull in this file.
  explicit LocalDisk(std::string spare_file);

  absl::StatusOr<std::string> Read(const std::string& path) const override;
  bool Exists(const std::string& path) const override;
  std::vector<std::string> List(const std::string& directory) const override;
  absl::StatusOr<bool> IsInMemory(const std::string& directory) const override;
  std::optional<std::string> MountPointOf(const std::string& path) const override;
  absl::Status Write(const std::string& path, std::string_view text,
                     const Ownership& owner) override;
  absl::Status WriteEvenIfFull(const std::string& path, std::string_view text,
                               const Ownership& owner) override;
  absl::Status WriteUnsynced(const std::string& path, std::string_view text) override;
  absl::Status MakeDirectory(const std::string& path, const Ownership& owner) override;
  absl::Status MakeLink(const std::string& path, const std::string& target,
                        const Ownership& owner) override;
  absl::Status Rename(const std::string& from, const std::string& to) override;
  void RemoveAll(const std::string& path) override;

 private:
  const std::optional<std::string> spare_file_;
  std::mutex spare_mutex_;
};

}  // namespace keelson::agent
