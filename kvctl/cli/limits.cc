#include "kvctl/cli/limits.h"

#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace keelson::kvctl {
namespace {

constexpr char kTargetClusterPayload[] = "keelson.kvctl/target-cluster";

// etcd and older members do not report their limits.
std::string LimitText(const char* flag, int64_t value, const char* fallback) {
  if (value > 0) return absl::StrCat(flag, ", which is ", value);
  return absl::StrCat(flag, " (", fallback, " by default)");
}

}  // namespace

std::optional<client::MemberStatus> StatusOfAny(const client::Client& client,
                                                const std::vector<std::string>& endpoints) {
  for (const std::string& endpoint : endpoints) {
    auto status = client.maintenance().Status(endpoint, {.timeout = absl::Seconds(1)});
    if (status.ok()) return *std::move(status);
  }
  return std::nullopt;
}

size_t MaxRequestBytes(const client::Client& client, const std::vector<std::string>& endpoints) {
  const auto status = StatusOfAny(client, endpoints);
  return status ? static_cast<size_t>(status->max_request_bytes) : 0;
}

bool IsTooLarge(const absl::Status& status) {
  return absl::StrContains(status.message(), "etcdserver: request is too large") ||
         absl::StrContains(status.message(), "grpc: received message larger than max");
}

bool HasTooManyOps(const absl::Status& status) {
  return absl::StrContains(status.message(), "etcdserver: too many operations in txn request");
}

absl::Status FromTargetCluster(absl::Status status) {
  status.SetPayload(kTargetClusterPayload, absl::Cord());
  return status;
}

std::optional<std::string> ExplainLimit(const absl::Status& refusal, const client::Client& client,
                                        const std::vector<std::string>& endpoints) {
  const bool no_space = absl::StrContains(refusal.message(), "database space exceeded");
  if (!no_space && !IsTooLarge(refusal) && !HasTooManyOps(refusal)) return std::nullopt;
  client::MemberStatus member;
  if (!refusal.GetPayload(kTargetClusterPayload))
    member = StatusOfAny(client, endpoints).value_or(member);
  if (no_space) {
    return absl::StrCat(
        "A member's disk is full, or the store has reached ",
        LimitText("--quota-backend-bytes", member.db_size_quota, "50 GB"),
        "; `kvctl doctor` names the member. Free space on its disk, or delete keys "
        "and `kvctl compact` old revisions. Only etcd then needs `kvctl alarm disarm`.");
  }
  if (IsTooLarge(refusal)) {
    return absl::StrCat("The request has more bytes than the members' ",
                        LimitText("--max-request-bytes", member.max_request_bytes, "1.5 MiB"),
                        ". Send less data, or raise the limit on all members.");
  }
  return absl::StrCat("The transaction has more operations than the members' ",
                      LimitText("--max-txn-ops", member.max_txn_ops, "128"),
                      ". Split it, or raise the limit on all members.");
}

}  // namespace keelson::kvctl
