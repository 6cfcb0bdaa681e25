#include "tests/rights/question.h"

#include "base/check.h"
#include "proto/etcd/v3lock.pb.h"

namespace keelson::rights {
namespace {

using google::protobuf::Message;
// NOLINTNEXTLINE(google-build-using-namespace): this file uses many of etcd's messages
using namespace etcdserverpb;
using authpb::Permission;

enum class Rule {
  kOpen,   // for everybody
  kUser,   // for every user
  kRoot,   // for who has the role root
  kOther,  // depends on the request: Question::Ask
};

// The rule for each request.
const std::map<std::string, Rule>& Rules() {
  static const auto& rules = *new std::map<std::string, Rule>{
      {"etcdserverpb.AuthenticateRequest", Rule::kOpen},
      {"etcdserverpb.StatusRequest", Rule::kUser},
      {"etcdserverpb.MemberListRequest", Rule::kUser},
      {"etcdserverpb.LeaseGrantRequest", Rule::kUser},
      {"etcdserverpb.CompactionRequest", Rule::kRoot},
      {"etcdserverpb.MemberAddRequest", Rule::kRoot},
      {"etcdserverpb.MemberRemoveRequest", Rule::kRoot},
      {"etcdserverpb.MemberUpdateRequest", Rule::kRoot},
      {"etcdserverpb.MemberPromoteRequest", Rule::kRoot},
      {"etcdserverpb.DefragmentRequest", Rule::kRoot},
      {"etcdserverpb.HashRequest", Rule::kRoot},
      {"etcdserverpb.HashKVRequest", Rule::kRoot},
      {"etcdserverpb.SnapshotRequest", Rule::kRoot},
      {"etcdserverpb.MoveLeaderRequest", Rule::kRoot},
      {"etcdserverpb.DowngradeRequest", Rule::kRoot},
      {"etcdserverpb.AuthEnableRequest", Rule::kRoot},
      {"etcdserverpb.AuthDisableRequest", Rule::kRoot},
      {"etcdserverpb.AuthStatusRequest", Rule::kRoot},
      {"etcdserverpb.AuthUserAddRequest", Rule::kRoot},
      {"etcdserverpb.AuthUserListRequest", Rule::kRoot},
      {"etcdserverpb.AuthUserDeleteRequest", Rule::kRoot},
      {"etcdserverpb.AuthUserChangePasswordRequest", Rule::kRoot},
      {"etcdserverpb.AuthUserGrantRoleRequest", Rule::kRoot},
      {"etcdserverpb.AuthUserRevokeRoleRequest", Rule::kRoot},
      {"etcdserverpb.AuthRoleAddRequest", Rule::kRoot},
      {"etcdserverpb.AuthRoleListRequest", Rule::kRoot},
      {"etcdserverpb.AuthRoleDeleteRequest", Rule::kRoot},
      {"etcdserverpb.AuthRoleGrantPermissionRequest", Rule::kRoot},
      {"etcdserverpb.AuthRoleRevokePermissionRequest", Rule::kRoot},
      {"etcdserverpb.AuthUserGetRequest", Rule::kOther},
      {"etcdserverpb.AuthRoleGetRequest", Rule::kOther},
      {"etcdserverpb.AlarmRequest", Rule::kOther},
      {"etcdserverpb.RangeRequest", Rule::kOther},
      {"etcdserverpb.PutRequest", Rule::kOther},
      {"etcdserverpb.DeleteRangeRequest", Rule::kOther},
      {"etcdserverpb.TxnRequest", Rule::kOther},
      {"etcdserverpb.WatchCreateRequest", Rule::kOther},
      {"etcdserverpb.LeaseRevokeRequest", Rule::kOther},
      {"etcdserverpb.LeaseKeepAliveRequest", Rule::kOther},
      {"etcdserverpb.LeaseTimeToLiveRequest", Rule::kOther},
      {"etcdserverpb.LeaseLeasesRequest", Rule::kOther},
      {"v3lockpb.LockRequest", Rule::kOther},
      {"v3lockpb.UnlockRequest", Rule::kOther},
      {"v3electionpb.CampaignRequest", Rule::kOther},
      {"v3electionpb.ProclaimRequest", Rule::kOther},
      {"v3electionpb.LeaderRequest", Rule::kOther},
      {"v3electionpb.ResignRequest", Rule::kOther},
  };
  return rules;
}

template <typename Request>
const Request* AskedAs(const Message& request) {
  return dynamic_cast<const Request*>(&request);
}

std::string Hex(int64_t number) {
  std::string text;
  for (auto left = static_cast<uint64_t>(number); left > 0; left /= 16) {
    text.insert(text.begin(), "0123456789abcdef"[left % 16]);
  }
  return text;
}

}  // namespace

void Question::Allow(const Permission& permission) {
  const KeyRange range = RangeOf(permission.key(), permission.range_end());
  const auto type = permission.permtype();
  if (type == Permission::READ || type == Permission::READWRITE) reads_.push_back(range);
  if (type == Permission::WRITE || type == Permission::READWRITE) writes_.push_back(range);
}

Lacks Question::Ask(const Message& request) {
  const auto rule = Rules().find(std::string(request.GetTypeName()));
  KEELSON_CHECK(rule != Rules().end(), "each request of etcd's has a rule");
  if (rule->second == Rule::kOpen) return {};
  if (user_ != nullptr && user_->roles.contains("root")) return {};
  if (user_ == nullptr) lacks_.insert(Lack::kName);
  if (rule->second == Rule::kRoot) lacks_.insert(Lack::kRoot);
  if (rule->second != Rule::kOther) return lacks_;
  AskKeys(request);
  AskLeases(request);
  AskClaims(request);
  AskOthers(request);
  return lacks_;
}

void Question::Read(Lack lack, const std::string& key, const std::string& range_end) {
  if (user_ == nullptr || !Covers(reads_, RangeOf(key, range_end))) lacks_.insert(lack);
}

void Question::Write(Lack lack, const std::string& key, const std::string& range_end) {
  if (user_ == nullptr || !Covers(writes_, RangeOf(key, range_end))) lacks_.insert(lack);
}

std::vector<std::string> Question::KeysOf(int64_t lease) const {
  if (lease == 0) return {};
  const Rights::Attached attached = ask_attached_();
  const auto found = attached.find(lease);
  return found == attached.end() ? std::vector<std::string>() : found->second;
}

void Question::WriteKeysOf(Lack lack, int64_t lease) {
  for (const std::string& key : KeysOf(lease)) Write(lack, key);
}

void Question::AskPut(const PutRequest& put, const Place& place) {
  Write(place.keys, put.key());
  if (put.prev_kv()) Read(place.previous, put.key());
  WriteKeysOf(place.lease, put.lease());
}

void Question::AskDelete(const DeleteRangeRequest& request, const Place& place) {
  Write(place.keys, request.key(), request.range_end());
  if (request.prev_kv()) Read(place.keys, request.key(), request.range_end());
}

// Both branches count, whichever is taken.
void Question::AskTxn(const TxnRequest& txn, const Place& place) {
  constexpr Place kNested{Lack::kNestedKeys, Lack::kNestedKeys, Lack::kNestedKeys};
  for (const Compare& compare : txn.compare()) {
    Read(place.keys, compare.key(), compare.range_end());
  }
  for (const auto* branch : {&txn.success(), &txn.failure()}) {
    for (const RequestOp& op : *branch) {
      const RangeRequest& range = op.request_range();
      if (op.has_request_range()) Read(place.keys, range.key(), range.range_end());
      if (op.has_request_put()) AskPut(op.request_put(), place);
      if (op.has_request_delete_range()) AskDelete(op.request_delete_range(), place);
      if (op.has_request_txn()) AskTxn(op.request_txn(), kNested);
    }
  }
}

// A key below `name` is made, which ends with the lease; who has the oldest one is read there.
void Question::AskClaim(const std::string& name, int64_t lease) {
  Read(Lack::kKeys, name + "/", name + "0");
  if (lease == 0) return Write(Lack::kKeys, name + "/", name + "0");
  Write(Lack::kKeys, name + "/" + Hex(lease));
  WriteKeysOf(Lack::kLeaseOfPut, lease);
}

void Question::AskLeaderKey(const v3electionpb::LeaderKey& leader) {
  Read(Lack::kKeys, leader.key());
  Write(Lack::kKeys, leader.key());
}

void Question::AskKeys(const Message& request) {
  if (const auto* range = AskedAs<RangeRequest>(request)) {
    Read(Lack::kKeys, range->key(), range->range_end());
  } else if (const auto* put = AskedAs<PutRequest>(request)) {
    AskPut(*put, {});
  } else if (const auto* erase = AskedAs<DeleteRangeRequest>(request)) {
    AskDelete(*erase, {});
  } else if (const auto* txn = AskedAs<TxnRequest>(request)) {
    AskTxn(*txn, {Lack::kKeys, Lack::kPreviousPair, Lack::kLeaseOfPut});
  } else if (const auto* watch = AskedAs<WatchCreateRequest>(request)) {
    Read(Lack::kKeys, watch->key(), watch->range_end());
  }
}

void Question::AskLeases(const Message& request) {
  if (const auto* revoke = AskedAs<LeaseRevokeRequest>(request)) {
    WriteKeysOf(Lack::kLeaseKeys, revoke->id());
  } else if (const auto* keep = AskedAs<LeaseKeepAliveRequest>(request)) {
    WriteKeysOf(Lack::kLeaseKeys, keep->id());
  } else if (const auto* look = AskedAs<LeaseTimeToLiveRequest>(request)) {
    if (!look->keys()) return;
    for (const std::string& key : KeysOf(look->id())) Read(Lack::kLeaseKeys, key);
  } else if (AskedAs<LeaseLeasesRequest>(request) != nullptr) {
    const Rights::Attached attached = ask_attached_();
    for (const auto& [lease, keys] : attached) {
      for (const std::string& key : keys) Read(Lack::kLeaseKeys, key);
    }
  }
}

void Question::AskClaims(const Message& request) {
  if (const auto* lock = AskedAs<v3lockpb::LockRequest>(request)) {
    AskClaim(lock->name(), lock->lease());
  } else if (const auto* unlock = AskedAs<v3lockpb::UnlockRequest>(request)) {
    Write(Lack::kKeys, unlock->key());
  } else if (const auto* campaign = AskedAs<v3electionpb::CampaignRequest>(request)) {
    AskClaim(campaign->name(), campaign->lease());
  } else if (const auto* leader = AskedAs<v3electionpb::LeaderRequest>(request)) {
    Read(Lack::kKeys, leader->name() + "/", leader->name() + "0");
  } else if (const auto* proclaim = AskedAs<v3electionpb::ProclaimRequest>(request)) {
    AskLeaderKey(proclaim->leader());
    WriteKeysOf(Lack::kLeaseOfPut, proclaim->leader().lease());
  } else if (const auto* resign = AskedAs<v3electionpb::ResignRequest>(request)) {
    AskLeaderKey(resign->leader());
  }
}

void Question::AskOthers(const Message& request) {
  if (const auto* alarm = AskedAs<AlarmRequest>(request)) {
    if (alarm->action() != AlarmRequest::GET) lacks_.insert(Lack::kRoot);
  } else if (const auto* of_user = AskedAs<AuthUserGetRequest>(request)) {
    if (user_ == nullptr || of_user->name() != name_) lacks_.insert(Lack::kRoot);
  } else if (const auto* of_role = AskedAs<AuthRoleGetRequest>(request)) {
    const bool own = user_ != nullptr && user_->roles.contains(of_role->role());
    if (!own) lacks_.insert(Lack::kRoot);
  }
}

}  // namespace keelson::rights
