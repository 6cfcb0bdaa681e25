// Where a cluster that is its own certificate authority keeps who belongs to it. Clients read there
// and never write: who could would make himself an admin.
#pragma once

#include <string_view>

#include "absl/status/status.h"
#include "proto/keelson/cluster_keys.h"

namespace etcdserverpb {
class PutRequest;
class DeleteRangeRequest;
class TxnRequest;
}  // namespace etcdserverpb

namespace keelson::server {

// All below these prefixes; server/v3/authority_state.h says what it is.
inline constexpr std::string_view kAuthorityKey = cluster_keys::kAuthority;
inline constexpr std::string_view kIdentityKeys = cluster_keys::kIdentities;
inline constexpr std::string_view kRevokedKeys = cluster_keys::kRevoked;

// PermissionDenied where a request could change a key there, in any branch and at any depth.
absl::Status CheckAuthorityKeys(const etcdserverpb::PutRequest& request);
absl::Status CheckAuthorityKeys(const etcdserverpb::DeleteRangeRequest& request);
absl::Status CheckAuthorityKeys(const etcdserverpb::TxnRequest& request);

}  // namespace keelson::server
