// The calls with which a cluster is saved to a backup target and brought back
// (docs/data/recovery.md).
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "client/keelson/maintenance.h"
#include "client/keelson/secrets.h"

namespace keelson::client {

// A cheap, thread-safe handle. All calls block. For Keelson only, not for etcd.
class Recovery {
 public:
  // With Kv::core() of a client.
  explicit Recovery(std::shared_ptr<internal::Core> core) : core_(std::move(core)) {}

  // As Maintenance::Snapshot, but in the format of etcd.
  absl::Status Snapshot(const std::string& endpoint, const Maintenance::SnapshotSink& sink,
                        const CallOptions& call = {}) const;

  // For managers: the key of the secret `name`, which only the recovery key of `target` opens.
  absl::StatusOr<std::string> SealedKey(const std::string& name, const std::string& target) const;
  // Returns the content of `secret`. Needs no cluster. DataLoss if the three do not match.
  static absl::StatusOr<std::string> OpenSecret(const SealedSecret& secret,
                                                const std::string& sealed_key,
                                                const std::string& recovery_key);

  // For root: adds a user with the bcrypt hash that a snapshot has of its password.
  absl::Status AddUserWithHash(const std::string& user, const std::string& hash) const;

 private:
  std::shared_ptr<internal::Core> core_;
};

}  // namespace keelson::client
