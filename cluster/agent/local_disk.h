// The Disk of a real host.
#pragma once

#include "cluster/agent/disk.h"

namespace keelson::agent {

class LocalDisk final : public Disk {
 public:
  LocalDisk() = default;
  // Keeps spare space in the agent's directory, so that volumes can move off a full disk.
  explicit LocalDisk(std::string data_directory);

  absl::StatusOr<std::string> Read(const std::string& path) const override;
  bool Exists(const std::string& path) const override;
  std::vector<std::string> List(const std::string& directory) const override;
  absl::StatusOr<bool> IsInMemory(const std::string& directory) const override;
  std::optional<std::string> MountPointOf(const std::string& path) const override;
  absl::Status Write(const std::string& path, std::string_view text,
                     const Ownership& owner) override;
  absl::Status WriteUnsynced(const std::string& path, std::string_view text) override;
  absl::Status MakeDirectory(const std::string& path, const Ownership& owner) override;
  absl::Status MakeLink(const std::string& path, const std::string& target,
                        const Ownership& owner) override;
  absl::Status Rename(const std::string& from, const std::string& to) override;
  void RemoveAll(const std::string& path) override;

 private:
  const std::optional<std::string> data_directory_;
};

}  // namespace keelson::agent
