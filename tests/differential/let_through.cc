#include "tests/differential/let_through.h"

namespace keelson::differential {
namespace {

// NOLINTNEXTLINE(google-build-using-namespace): this file uses many of etcd's messages
using namespace etcdserverpb;
using rights::Lack;

template <typename... Requests>
bool IsOneOf(const Request& request) {
  return (std::holds_alternative<Requests>(request) || ...);
}

// A permission for no key, or for none that can be there.
bool IsOfNoKeys(const AuthRoleGrantPermissionRequest& request) {
  const std::string& key = request.perm().key();
  const std::string& end = request.perm().range_end();
  return key.empty() || (!end.empty() && end != std::string(1, '\0') && end <= key);
}

constexpr const char* kCalls = "calls-without-a-right";

}  // namespace

const char* LetThroughBy34(const Request& request, const rights::Lacks& lacks, bool bad_token) {
  if (lacks.empty()) {
    const auto* grant = std::get_if<AuthRoleGrantPermissionRequest>(&request);
    return grant != nullptr && IsOfNoKeys(*grant) ? "permission-for-no-keys" : nullptr;
  }
  if (IsOneOf<StatusRequest, MemberListRequest, MoveLeaderRequest, LeaseTimeToLiveRequest,
              LeaseLeasesRequest, LeaseKeepAliveRequest>(request)) {
    return kCalls;
  }
  if (bad_token) return nullptr;
  if (IsOneOf<LeaseGrantRequest, CompactionRequest, AlarmRequest>(request)) return kCalls;
  if (IsOneOf<LeaseRevokeRequest>(request)) {
    return lacks.contains(Lack::kLeaseKeys) ? nullptr : kCalls;
  }
  const bool in_txn = IsOneOf<TxnRequest, v3lockpb::LockRequest, v3electionpb::CampaignRequest,
                              v3electionpb::ProclaimRequest>(request);
  return in_txn && !lacks.contains(Lack::kKeys) ? "rights-in-transactions" : nullptr;
}

bool IsWatchWithoutAnEnd(const WatchCreateRequest& create) {
  return create.range_end() == std::string(1, '\0');
}

std::string RefusalOf(const rights::Lacks& lacks, bool bad_token) {
  if (lacks.empty()) return "etcdserver: invalid auth management";
  if (bad_token) return "etcdserver: invalid auth token";
  return lacks.contains(Lack::kName) ? "etcdserver: user name is empty"
                                     : "etcdserver: permission denied";
}

}  // namespace keelson::differential
