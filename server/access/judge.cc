#include "server/access/judge.h"

#include <string_view>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/sha256.h"
#include "proto/etcd/rpc.pb.h"
#include "proto/keelson/entry.pb.h"
#include "server/access/auth_errors.h"
#include "server/access/mutants.h"
#include "server/access/pattern.h"
#include "server/access/ranges.h"

namespace keelson::server {
namespace {

using storage::KeyRange;

constexpr char kAdmin[] = "admin";
constexpr char kManagerRole[] = "manager";
constexpr std::string_view kFirstKey("\0", 1);

std::string FilePrefixFor(const std::string& content) {
  Sha256 hash;
  hash.Add(content);
  return absl::StrCat(cluster_keys::kFiles, absl::BytesToHexString(hash.Finish()), "/");
}

}  // namespace

const AccessTable::User* Judge::UserToAsk(absl::Status* status) const {
  if (!judges_ || caller_.member || caller_.role == kAdmin) return nullptr;
  if (!caller_.identity.empty()) return nullptr;
  if (caller_.user.empty()) {
    *status = errors::UserNameEmpty();
    return nullptr;
  }
  const AccessTable::User* const user = table_.FindUser(caller_.user);
  if (user == nullptr) {
    *status = errors::PermissionDenied();
  } else if (user->since > caller_.revision) {
    *status = errors::AuthRevisionOld();
  } else if (!user->IsRoot()) {
    return user;
  }
  return nullptr;
}

bool Judge::IsHost() const {
  return judges_ && !caller_.identity.empty() && caller_.role != kAdmin;
}

absl::Status Judge::IsSomebody() const {
  absl::Status status;
  (void)UserToAsk(&status);
  return status;
}

absl::Status Judge::IsRoot() const {
  absl::Status status;
  const AccessTable::User* const user = UserToAsk(&status);
  return user == nullptr && !IsHost() ? status : errors::PermissionDenied();
}

absl::Status Judge::MaySeeUser(const std::string& name) const {
  absl::Status status;
  const AccessTable::User* const user = UserToAsk(&status);
  return user != nullptr && caller_.user == name ? absl::OkStatus() : IsRoot();
}

absl::Status Judge::MaySeeRole(const std::string& name) const {
  absl::Status status;
  const AccessTable::User* const user = UserToAsk(&status);
  return user != nullptr && user->roles.contains(name) ? absl::OkStatus() : IsRoot();
}

// What the cluster's rules say of the host, and the roles of a user called NAME.ROLE, if there is
// one: by those the host's own programs get at what is theirs.
absl::Status Judge::LookUpHostKeys() const {
  if (host_keys_) return absl::OkStatus();
  bool places = false;
  if (caller_.role == kManagerRole && store_.get) {
    const auto scheduler = store_.get(kSchedulerKey);
    if (!scheduler.ok()) return scheduler.status();
    places = *scheduler == caller_.identity;
  }
  host_keys_ = KeysOfHost(caller_.identity, caller_.role, places, store_.cluster_version);
  const AccessTable::User* const user = table_.FindUser(caller_.identity + "." + caller_.role);
  if (user == nullptr) return absl::OkStatus();
  host_keys_->reads.Add(user->reads);
  host_keys_->writes.Add(user->writes);
  return absl::OkStatus();
}

const KeySet* Judge::AllowedKeys(bool to_write, absl::Status* refusal) const {
  if (IsHost()) {
    *refusal = LookUpHostKeys();
    if (!refusal->ok()) return nullptr;
    return to_write ? &host_keys_->writes : &host_keys_->reads;
  }
  const AccessTable::User* const user = UserToAsk(refusal);
  if (user == nullptr) return nullptr;
  return to_write ? &user->writes : &user->reads;
}

absl::Status Judge::MayUse(bool to_write, const KeyRange& range) const {
  absl::Status status;
  const KeySet* const allowed = AllowedKeys(to_write, &status);
  if (allowed == nullptr || allowed->Covers(range)) return status;
  return !to_write && IsOneFile(range) ? absl::OkStatus() : errors::PermissionDenied();
}

absl::Status Judge::MayUseSome(bool to_write, const KeyRange& range) const {
  absl::Status status;
  const KeySet* const allowed = AllowedKeys(to_write, &status);
  if (allowed == nullptr) return status;
  const std::optional<std::string> first = allowed->NextInside(range.begin);
  return first && range.Contains(*first) ? absl::OkStatus() : errors::PermissionDenied();
}

absl::Status Judge::MayRead(const KeyRange& range) const { return MayUse(false, range); }

// A judge without a store is asked only whether the caller has the permission.
absl::Status Judge::MayWrite(const KeyRange& range) const {
  if (store_.get && MayOnlyAddFiles(range)) return errors::PermissionDenied();
  return MayUse(true, range);
}

absl::Status Judge::MayWriteKeysOf(int64_t lease) const {
  absl::Status status;
  const KeySet* const allowed = AllowedKeys(true, &status);
  if (allowed == nullptr || lease == 0) return status;
  if (allowed->Covers(KeyRange::From(kFirstKey))) return absl::OkStatus();
  // The walk skips the ranges that the caller may write, so its cost does not grow with the lease.
  // A host's claims are checked one by one, because the permission depends on their values.
  const KeySet claims = IsHost() ? ClaimsOfHosts(store_.cluster_version) : KeySet();
  for (std::optional<std::string> from = std::string(kFirstKey); from;) {
    const auto key = store_.next_lease_key(lease, *from);
    if (!key.ok() || !key->has_value()) return key.status();
    if (status = MayWriteKey(**key, nullptr); !status.ok()) return status;
    const std::string after = **key + '\0';
    from = allowed->NextOutside(after);
    if (auto claim = claims.NextInside(after); claim && (!from || *claim < *from)) {
      from = std::move(claim);
    }
  }
  return absl::OkStatus();
}

absl::Status Judge::MayWriteKey(const std::string& key, const std::string* value) const {
  if (IsHost() && IsClaimOfHosts(key, caller_.role, store_.cluster_version))
    return MayClaim(key, value);
  if (IsHost() && IsOutputOfHost(key, caller_.identity, store_.cluster_version))
    return absl::OkStatus();
  return MayUse(true, KeyRange::Single(key));
}

absl::Status Judge::MayClaim(const std::string& key, const std::string* value) const {
  if (!store_.get || (value != nullptr && *value != caller_.identity)) {
    return errors::PermissionDenied();
  }
  const auto owner = store_.get(key);
  if (!owner.ok()) return owner.status();
  const bool free = !owner->has_value() || **owner == caller_.identity;
  return free ? absl::OkStatus() : errors::PermissionDenied();
}

bool Judge::MayOnlyAddFiles(const KeyRange& range) const {
  for (const cluster_keys::Row& row : cluster_keys::kTable) {
    if (row.users != cluster_keys::AppUsers::kAddFiles || row.since > store_.cluster_version)
      continue;
    if (!range.begin.starts_with(row.prefix) && !range.Contains(row.prefix)) continue;
    absl::Status ignored;
    const AccessTable::User* const user = UserToAsk(&ignored);
    return user != nullptr && !user->writes.Covers(KeyRange::Prefix(cluster_keys::kRoot));
  }
  return false;
}

// Applications with equal files share their keys, so a deployer may only repeat a stored part,
// or correct it. New parts cannot be checked, because the name of a secret is not its digest.
absl::Status Judge::MayAddFile(const etcdserverpb::PutRequest& request) const {
  constexpr size_t kPartBytes = 1'000'000;
  const std::string& key = request.key();
  if (!store_.get || request.lease() != 0 || !IsOneFile(KeyRange::Single(key)))
    return errors::PermissionDenied();
  const size_t name = key.find('/', std::string_view(cluster_keys::kFiles).size()) + 1;
  if (key.substr(name) == "used") return absl::OkStatus();
  uint32_t part = 0;
  if (!absl::SimpleAtoi(key.substr(name), &part) || key.substr(name) != absl::StrCat(part))
    return errors::PermissionDenied();
  const std::string& value = request.value();
  if (value.size() > kPartBytes) return errors::PermissionDenied();
  const auto stored = store_.get(key);
  if (!stored.ok()) return stored.status();
  if (*stored == value) return absl::OkStatus();
  if (part == 0) {
    const bool allowed = !stored->has_value() || key.starts_with(FilePrefixFor(value));
    return allowed ? absl::OkStatus() : errors::PermissionDenied();
  }
  const auto previous = store_.get(absl::StrCat(key.substr(0, name), part - 1));
  if (!previous.ok()) return previous.status();
  if (!previous->has_value()) return errors::PermissionDenied();
  // A shorter part ends the file, so a part behind it can only be emptied.
  const bool has_ended = (*previous)->size() < kPartBytes;
  const bool allowed = stored->has_value() ? has_ended && value.empty() : !has_ended;
  return allowed ? absl::OkStatus() : errors::PermissionDenied();
}

absl::Status Judge::May(const etcdserverpb::RangeRequest& request) const {
  if (!request.keelson_glob().empty()) return MayReadSome(RangeOfPattern(request.keelson_glob()));
  return MayRead(ToRange(request.key(), request.range_end()));
}

absl::Status Judge::May(const etcdserverpb::PutRequest& request) const {
  const KeyRange key = KeyRange::Single(request.key());
  absl::Status status = MayWriteKey(request.key(), &request.value());
  if (status.ok() && MayOnlyAddFiles(key)) status = MayAddFile(request);
  // Else the key would end what others may not end, or be ended by who may not write it.
  if (status.ok()) status = MayWriteKeysOf(request.lease());
  return status.ok() && request.prev_kv() ? MayRead(key) : status;
}

absl::Status Judge::May(const etcdserverpb::DeleteRangeRequest& request) const {
  if (!request.keelson_glob().empty()) return MayUseSome(true, RangeOf(request));
  const KeyRange range = ToRange(request.key(), request.range_end());
  if (MayOnlyAddFiles(range)) return errors::PermissionDenied();
  const absl::Status status =
      range.single() ? MayWriteKey(request.key(), nullptr) : MayWrite(range);
  return status.ok() && request.prev_kv() ? MayRead(range) : status;
}

absl::Status Judge::May(const etcdserverpb::RequestOp& op) const {
  if (op.has_request_range()) return May(op.request_range());
  if (op.has_request_put()) return May(op.request_put());
  if (op.has_request_delete_range()) return May(op.request_delete_range());
  if (op.has_request_txn() && !kMutantNestedUnchecked) return May(op.request_txn());
  return absl::OkStatus();
}

absl::Status Judge::May(const etcdserverpb::TxnRequest& request) const {
  // A transaction without any operation is answered to somebody alone, too.
  if (auto status = IsSomebody(); !status.ok()) return status;
  for (const auto& compare : request.compare()) {
    const absl::Status status = MayRead(ToRange(compare.key(), compare.range_end()));
    if (!status.ok()) return status;
  }
  for (const auto* branch : {&request.success(), &request.failure()}) {
    for (const etcdserverpb::RequestOp& op : *branch) {
      if (auto status = May(op); !status.ok()) return status;
    }
  }
  return absl::OkStatus();
}

absl::Status Judge::May(const v1::LogEntry& entry) const {
  switch (entry.request_case()) {
    case v1::LogEntry::kPut:
      return May(entry.put());
    case v1::LogEntry::kDeleteRange:
      return May(entry.delete_range());
    case v1::LogEntry::kTxn:
      return May(entry.txn());
    case v1::LogEntry::kRevert: {
      const KeyRange range = KeyRange::Prefix(entry.revert().request().prefix());
      const absl::Status status = MayWrite(range);
      return status.ok() ? MayRead(range) : status;
    }
    case v1::LogEntry::kV2Write:  // which keys it needs depends on the node that it finds
    case v1::LogEntry::kLeaseGrant:
      return IsSomebody();
    case v1::LogEntry::kLeaseRevoke:
      return MayWriteKeysOf(entry.lease_revoke().id());
    case v1::LogEntry::kCompact:
    case v1::LogEntry::kAlarm:
    case v1::LogEntry::kAuthChange:
    case v1::LogEntry::kFollow:
      return IsRoot();
    // Members alone write these; a login proves who somebody is, and znodes have their own ACLs.
    case v1::LogEntry::kZookeeper:
    case v1::LogEntry::kLeaseExpire:
    case v1::LogEntry::kMemberAttributes:
    case v1::LogEntry::kClusterVersion:
    case v1::LogEntry::kLeaseCheckpoint:
    case v1::LogEntry::kLogin:
    case v1::LogEntry::REQUEST_NOT_SET:
      break;
  }
  return absl::OkStatus();
}

}  // namespace keelson::server
