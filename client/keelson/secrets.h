// Secrets of the applications that a Keelson cluster runs: encrypted where they are deployed, and
// readable only on hosts whose containers use them (docs/applications/containers.md). The cluster's
// members give the keys and never see a content.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "client/keelson/future.h"
#include "client/keelson/options.h"

namespace keelson::client {

namespace internal {
class Core;
}

struct SealedSecret {
  std::string name = {};     // 64 hexadecimal digits, the same for equal contents
  std::string content = {};  // encrypted
};

// A cheap, thread-safe handle. Unimplemented if the cluster gives no such keys.
class Secrets {
 public:
  // With Kv::core() of a client.
  explicit Secrets(std::shared_ptr<internal::Core> core) : core_(std::move(core)) {}

  // For admins. Stores nothing.
  absl::StatusOr<SealedSecret> Seal(const std::string& content, const CallOptions& call = {}) const;

  // For a host: the content. PermissionDenied if the store has no container of this host that uses
  // the secret; DataLoss if `secret.content` is not what Seal made.
  Future<std::string> OpenAsync(SealedSecret secret, const CallOptions& call = {}) const;

 private:
  std::shared_ptr<internal::Core> core_;
};

}  // namespace keelson::client
