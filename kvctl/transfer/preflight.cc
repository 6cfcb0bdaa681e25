#include "kvctl/transfer/preflight.h"

#include <algorithm>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "kvctl/cli/limits.h"
#include "kvctl/transfer/transfer.h"

namespace keelson::kvctl {
namespace {

// The store counts this many bytes for each record, beside its key and value.
constexpr int64_t kQuotaBytesPerRecord = 48;
constexpr size_t kShownKeyBytes = 200;

}  // namespace

void Preflight::Add(const std::string& key, const std::string& value) {
  if (IsIdentityKey(key)) return;
  ++pairs_;
  key_bytes_ += std::ssize(key);
  value_bytes_ += std::ssize(value);
  if (key.size() + value.size() <= largest_key_.size() + largest_value_bytes_) return;
  largest_key_ = key;
  largest_value_bytes_ = value.size();
}

absl::Status Preflight::Check(const client::Client& target,
                              const std::vector<std::string>& endpoints,
                              const std::string& prefix) const {
  if (pairs_ == 0) return absl::OkStatus();
  if (const auto member = StatusOfAny(target, endpoints)) {
    if (auto status = CheckQuota(target, *member, prefix); !status.ok()) return status;
  }
  // A transaction without comparisons never runs its Else branch, but the member checks its size
  // and its permissions. This works with etcd, too, which does not report its limits.
  client::Txn probe;
  probe.Else(client::Op::Put(largest_key_, std::string(largest_value_bytes_, '\0')));
  absl::Status status = target.kv().Commit(probe).status();
  if (status.ok()) return status;
  if (!IsTooLarge(status)) return FromTargetCluster(status);
  return absl::FailedPreconditionError(absl::StrCat(
      "the key \"", absl::CHexEscape(largest_key_.substr(0, kShownKeyBytes)),
      "\" and its value have ", largest_key_.size() + largest_value_bytes_,
      " bytes, which is too large.\n", ExplainLimit(status, target, endpoints).value_or("")));
}

absl::Status Preflight::CheckQuota(const client::Client& target, const client::MemberStatus& member,
                                   const std::string& prefix) const {
  if (member.db_size_quota <= 0) return absl::OkStatus();
  const int64_t record_bytes = key_bytes_ + pairs_ * kQuotaBytesPerRecord;
  int64_t needed = record_bytes + value_bytes_;
  // Keelson, which reports this limit, keeps a second record without a value for each new key.
  if (member.max_request_bytes > 0) {
    const auto existing = target.kv().Get(client::KeyRange::Prefix(prefix), {.count_only = true});
    if (existing.ok())
      needed += record_bytes / pairs_ * std::max<int64_t>(pairs_ - existing->count, 0);
  }
  const int64_t available = std::max<int64_t>(member.db_size_quota - member.db_size_in_use, 0);
  if (needed <= available) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "the keys need about ", needed, " bytes, but only ", available,
      " are free below the members' --quota-backend-bytes, which is ", member.db_size_quota,
      ".\nRaise the limit on all members, or delete keys and `kvctl compact` old revisions."));
}

}  // namespace keelson::kvctl
