// The end of an upgrade. Until it is finalized, the members can return to the previous release.
//
// Both calls fail with Unimplemented against etcd and against a kvd that holds no version back.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "client/keelson/kv.h"

namespace keelson::client {

struct UpgradeStatus {
  uint32_t cluster_version = 0;  // The format version that the cluster writes.
  uint32_t newest_version = 0;   // The highest one that any member supports.
  // The members that do not support `newest_version`, or have never started.
  std::vector<std::string> older_members = {};

  bool finalized() const { return cluster_version >= newest_version; }
};

// A cheap, thread-safe handle; see Kv.
class Upgrade {
 public:
  explicit Upgrade(std::shared_ptr<internal::Core> core) : core_(std::move(core)) {}

  absl::StatusOr<UpgradeStatus> Status(const CallOptions& call = {}) const;

  // Cannot be undone. FailedPrecondition while there are older members.
  absl::StatusOr<UpgradeStatus> Finalize(const CallOptions& call = {}) const;

 private:
  std::shared_ptr<internal::Core> core_;
};

}  // namespace keelson::client
