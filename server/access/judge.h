// What a caller may do, by the users and roles of this moment. Whoever serves or applies a request
// asks here right before, so that no older answer counts.
//
// Ranges are judged in the one form in which they are read and written, too (ranges.h).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/access/access_table.h"
#include "server/access/caller.h"
#include "server/access/cluster_rules.h"
#include "storage/mvcc/types.h"

namespace etcdserverpb {
class DeleteRangeRequest;
class PutRequest;
class RangeRequest;
class RequestOp;
class TxnRequest;
}  // namespace etcdserverpb
namespace keelson::v1 {
class LogEntry;
}

namespace keelson::server {

// What has to be looked up in the store. Errors are passed on.
struct StoreToJudgeBy {
  // The first key of a lease that is not below `from`.
  std::function<absl::StatusOr<std::optional<std::string>>(int64_t lease, std::string_view from)>
      next_lease_key = nullptr;
  // The value of a key. Unset: what depends on one is not allowed.
  std::function<absl::StatusOr<std::optional<std::string>>(std::string_view key)> get = nullptr;
  uint32_t cluster_version = cluster_keys::kAnyVersion;
};

// Errors are the wire's: nobody known, recognised too long ago, denied. Without authentication
// everything is allowed.
class Judge {
 public:
  // All of it outlives the judge.
  Judge(const AccessTable& table, const Caller& caller, StoreToJudgeBy store = {})
      : table_(table), caller_(caller), store_(std::move(store)), judges_(table.enabled()) {}

  // What would be said with authentication on.
  void JudgeAnyway() { judges_ = true; }

  // Whether the caller is still whom it was recognised as.
  absl::Status IsSomebody() const;
  bool IsHost() const;
  absl::Status IsRoot() const;
  // Of oneself, and of one's own roles; of others root alone.
  absl::Status MaySeeUser(const std::string& name) const;
  absl::Status MaySeeRole(const std::string& name) const;
  absl::Status MayRead(const storage::KeyRange& range) const;
  absl::Status MayWrite(const storage::KeyRange& range) const;
  // Whether the caller may read at least one possible key of `range`.
  absl::Status MayReadSome(const storage::KeyRange& range) const {
    return MayUseSome(false, range);
  }
  // To end a lease, or to tie a key to its end: all that are attached to it are written.
  absl::Status MayWriteKeysOf(int64_t lease) const;

  // All that the caller may write, or read. Null: everything, or nothing for the reason `refusal`.
  // Valid as long as the judge, and until the next question.
  const KeySet* AllowedKeys(bool to_write, absl::Status* refusal) const;

  // A request with a pattern passes if some key could; each of its keys must be checked, too.
  absl::Status May(const etcdserverpb::RangeRequest& request) const;
  absl::Status May(const etcdserverpb::PutRequest& request) const;
  absl::Status May(const etcdserverpb::DeleteRangeRequest& request) const;
  // All of both branches, at any depth, whichever is taken.
  absl::Status May(const etcdserverpb::TxnRequest& request) const;

  // Of whatever the log holds.
  absl::Status May(const v1::LogEntry& entry) const;

 private:
  absl::Status MayUse(bool to_write, const storage::KeyRange& range) const;
  absl::Status MayUseSome(bool to_write, const storage::KeyRange& range) const;
  absl::Status May(const etcdserverpb::RequestOp& op) const;
  // Null: whatever the caller asks is allowed, or refused by `status`; or it is a host.
  const AccessTable::User* UserToAsk(absl::Status* status) const;
  absl::Status LookUpHostKeys() const;
  // To put `value` there, or to delete it (null).
  absl::Status MayWriteKey(const std::string& key, const std::string* value) const;
  // Whether `range` has keys to which the caller may only add files.
  bool MayOnlyAddFiles(const storage::KeyRange& range) const;
  absl::Status MayAddFile(const etcdserverpb::PutRequest& request) const;
  absl::Status MayClaim(const std::string& key, const std::string* value) const;

  const AccessTable& table_;
  const Caller& caller_;
  const StoreToJudgeBy store_;
  bool judges_;
  mutable std::optional<HostKeys> host_keys_;  // once they were needed
};

}  // namespace keelson::server
