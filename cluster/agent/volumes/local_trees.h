// The trees of the real disk, which rsync copies.
#pragma once

#include "cluster/agent/volumes/trees.h"

namespace keelson::agent {

// As Trees::Measure. It calls `check` after every thousand files, and ends with its first error.
absl::StatusOr<TreeSize> MeasureTreeWhile(const std::string& path,
                                          const std::function<absl::Status()>& check);

class LocalTrees final : public Trees {
 public:
  std::string Resolve(const std::string& path) const override;
  bool IsEmpty(const std::string& path) const override;
  bool IsLink(const std::string& path) const override;
  std::optional<int64_t> InodeOf(const std::string& path) const override;
  absl::StatusOr<TreeSize> Measure(const std::string& path) const override;
  absl::Status CheckRoom(const std::string& path, const TreeSize& size) const override;
  CopyPass NewCopy(const CopyOptions& options) override;
  void AwaitCopy(const std::string& lock) override;
  absl::Status Exchange(const std::string& from, const std::string& to) override;
  absl::Status SyncDirectory(const std::string& path) override;
  absl::Status Flush(const std::string& path) override;
};

}  // namespace keelson::agent
