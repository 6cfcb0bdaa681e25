#include "kvctl/follow/etcd_target.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "kvctl/follow/etcd_users.h"
#include "kvctl/follow/lease_matcher.h"

namespace keelson::kvctl::follow {
namespace {

using etcdserverpb::Compare;
using etcdserverpb::TxnRequest;
using etcdserverpb::TxnResponse;

bool IsPut(const mvccpb::Event& event) { return event.type() == mvccpb::Event::PUT; }

void RequireModRevision(const mvccpb::Event& event, Compare::CompareResult relation,
                        int64_t revision, TxnRequest* txn) {
  Compare& compare = *txn->add_compare();
  compare.set_key(event.kv().key());
  compare.set_target(Compare::MOD);
  compare.set_result(relation);
  compare.set_mod_revision(revision);
}

// The transaction has no effect if the target has this revision already.
TxnRequest TxnOf(const v1::FollowRevision& revision) {
  TxnRequest txn;
  RequireModRevision(revision.events(0), Compare::LESS, revision.number(), &txn);
  if (!IsPut(revision.events(0))) RequireModRevision(revision.events(0), Compare::GREATER, 0, &txn);
  for (const mvccpb::Event& event : revision.events()) {
    if (!IsPut(event)) {
      txn.add_success()->mutable_request_delete_range()->set_key(event.kv().key());
      continue;
    }
    etcdserverpb::PutRequest& put = *txn.add_success()->mutable_request_put();
    put.set_key(event.kv().key());
    put.set_value(event.kv().value());
    put.set_lease(event.kv().lease());
  }
  return txn;
}

// Concurrent calls reach etcd's log in any order, so each requires the trace of its predecessor.
// Returns false if there is none: a key that the window creates is also missing before that.
bool RequirePredecessor(const v1::FollowRevision& before,
                        const absl::flat_hash_set<std::string_view>& put_in_window,
                        TxnRequest* txn) {
  for (const mvccpb::Event& event : before.events()) {
    if (!IsPut(event) && put_in_window.contains(event.kv().key())) continue;
    RequireModRevision(event, Compare::EQUAL, IsPut(event) ? before.number() : 0, txn);
    return true;
  }
  return false;
}

absl::Status MadeOwnRevision() {
  return Diverged(
      "it has made a revision of its own, for a client or for a lease that has expired");
}

absl::Status ExplainRefusal(const absl::Status& error, int64_t revision) {
  const auto says = [&error](const char* text) { return absl::StrContains(error.message(), text); };
  if (says("too many operations") || says("too large") || says("larger than max")) {
    return absl::FailedPreconditionError(
        absl::StrCat("revision ", revision, " exceeds a limit of ", error.message(),
                     ". Restart its members with at least ", kEtcdLimitFlags));
  }
  if (!says("duplicate key")) return error;
  return absl::FailedPreconditionError(absl::StrCat(
      "revision ", revision,
      " changes one key twice, which etcd cannot repeat. Only ZooKeeper's clients write such "
      "revisions; stop them, and restore the target from a new snapshot"));
}

}  // namespace

absl::Status EtcdTarget::ReadRevision() {
  KEELSON_TRY_VALUE(status, side_.ReadStatus());
  if (status.revision() > std::max(sent_, revision_)) return MadeOwnRevision();
  revision_ = status.revision();
  return absl::OkStatus();
}

absl::Status EtcdTarget::SendWindow(std::span<const v1::FollowRevision> next) {
  KEELSON_TRY(keeper_.CheckLocked());
  std::vector<Pending<TxnResponse>> calls;
  absl::flat_hash_set<std::string_view> put_in_window;
  for (size_t i = 0; i < std::min(window_, next.size()); ++i) {
    TxnRequest txn = TxnOf(next[i]);
    if (i > 0 && !RequirePredecessor(next[i - 1], put_in_window, &txn)) break;
    calls.push_back(side_.Start<TxnResponse>(kTxnMethod, txn));
    sent_ = std::max(sent_, next[i].number());
    for (const mvccpb::Event& event : next[i].events()) {
      if (IsPut(event)) put_in_window.insert(event.kv().key());
    }
  }
  absl::Status error;
  size_t applied = 0;
  for (size_t i = 0; i < calls.size(); ++i) {
    const absl::StatusOr<TxnResponse> response = calls[i]();
    if (!response.ok()) error.Update(ExplainRefusal(response.status(), next[i].number()));
    if (!response.ok() || !response->succeeded()) continue;
    if (response->header().revision() != next[i].number()) return MadeOwnRevision();
    revision_ = next[i].number();
    applied = i + 1;
  }
  constexpr size_t kMaxWindow = 64;
  if (calls.size() == window_ || applied < calls.size())
    window_ = std::min(2 * applied + 1, kMaxWindow);
  if (error.ok() && applied > 0) return absl::OkStatus();
  if (IsTransient(error)) side_.NextMember();
  KEELSON_TRY(ReadRevision());
  if (!error.ok() || revision_ >= next[0].number()) return error;
  return Diverged(absl::StrCat("revision ", next[0].number(), " does not fit its keys"));
}

absl::Status EtcdTarget::Apply(Revisions revisions) {
  KEELSON_TRY(GrantMissingLeases(revisions));
  for (std::span<const v1::FollowRevision> next = revisions; !next.empty();) {
    if (next.front().number() <= revision_) {
      next = next.subspan(1);
      continue;
    }
    absl::Status sent = SendWindow(next);
    if (!absl::StrContains(sent.message(), "lease not found")) {
      KEELSON_TRY(sent);
      continue;
    }
    granted_.clear();
    return absl::UnavailableError(sent.message());
  }
  return absl::OkStatus();
}

absl::Status EtcdTarget::GrantMissingLeases(const Revisions& revisions) {
  std::vector<int64_t> ids;
  for (const v1::FollowRevision& revision : revisions) {
    for (const mvccpb::Event& event : revision.events()) {
      const int64_t id = event.kv().lease();
      if (id != 0 && !granted_.contains(id)) ids.push_back(id);
    }
  }
  std::ranges::sort(ids);
  ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
  KEELSON_TRY_VALUE(leases, ReadLeases(source_, ids));
  // A later revision deletes the keys of a lease that has ended at the source.
  for (v1::FollowLeases::Lease& lease : *leases.mutable_leases()) {
    if (lease.ttl() == 0) lease.set_ttl(60);
  }
  return Grant(leases);
}

absl::Status EtcdTarget::Grant(const v1::FollowLeases& leases) {
  using Response = etcdserverpb::LeaseGrantResponse;
  std::vector<std::pair<int64_t, Pending<Response>>> calls;
  for (const v1::FollowLeases::Lease& lease : leases.leases()) {
    if (lease.ttl() == 0 || lease.id() == kLockLease || lease.id() == kRequestLease) continue;
    etcdserverpb::LeaseGrantRequest request;
    request.set_id(lease.id());
    request.set_ttl(lease.ttl());
    calls.emplace_back(lease.id(),
                       side_.Start<Response>("/etcdserverpb.Lease/LeaseGrant", request));
  }
  for (const auto& [id, call] : calls) {
    absl::Status status = call().status();
    if (!status.ok() && !absl::StrContains(status.message(), "already exists")) return status;
    granted_.insert(id);
  }
  return absl::OkStatus();
}

// Revoking a lease with keys would make a revision.
absl::Status EtcdTarget::RevokeIfUnused(int64_t id) {
  if (id == kLockLease || id == kRequestLease) return absl::OkStatus();
  KEELSON_TRY(keeper_.CheckLocked());
  etcdserverpb::LeaseTimeToLiveRequest question;
  question.set_id(id);
  question.set_keys(true);
  const auto lease = side_.Call<etcdserverpb::LeaseTimeToLiveResponse>(
      "/etcdserverpb.Lease/LeaseTimeToLive", question);
  absl::Status status = lease.status();
  if (lease.ok() && lease->keys_size() == 0) {
    granted_.erase(id);
    etcdserverpb::LeaseRevokeRequest request;
    request.set_id(id);
    status =
        side_.Call<etcdserverpb::LeaseRevokeResponse>("/etcdserverpb.Lease/LeaseRevoke", request)
            .status();
  }
  return absl::IsNotFound(status) ? absl::OkStatus() : status;
}

absl::Status EtcdTarget::SetLeases(const v1::FollowLeases& leases) {
  KEELSON_TRY(keeper_.CheckLocked());
  for (const v1::FollowLeases::Lease& lease : leases.leases()) {
    if (lease.ttl() == 0) KEELSON_TRY(RevokeIfUnused(lease.id()));
  }
  return Grant(leases);
}

absl::Status EtcdTarget::SetUsers(const v1::FollowUsers& users, const Meanwhile& meanwhile) {
  KEELSON_TRY_VALUE(present, users_.Read(meanwhile, UserReader::Doubt::kNever));
  KEELSON_TRY(keeper_.CheckLocked());
  return ChangeEtcdUsers(side_, present, users, /*takes_hashes=*/!users_.is_old_etcd());
}

absl::Status EtcdTarget::Compact(int64_t revision) {
  etcdserverpb::CompactionRequest request;
  request.set_revision(revision);
  absl::Status status =
      side_.Call<etcdserverpb::CompactionResponse>("/etcdserverpb.KV/Compact", request).status();
  if (!status.ok() && !absl::IsOutOfRange(status)) return status;
  compact_revision_ = revision;
  return absl::OkStatus();
}

absl::StatusOr<v1::FollowResult> EtcdTarget::Beat(const v1::FollowBeat& /*beat*/) {
  KEELSON_TRY(keeper_.CheckLocked());
  KEELSON_TRY(ReadRevision());
  v1::FollowResult result;
  result.set_revision(revision_);
  result.set_beat(++beats_);
  return result;
}

}  // namespace keelson::kvctl::follow
