#include "kvctl/follow/etcd_keeper.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "absl/strings/match.h"
#include "kvctl/follow/lease_matcher.h"

namespace keelson::kvctl::follow {
namespace {

constexpr int64_t kLockTtl = 8;
// The rest of the TTL is left to the writes that are on their way.
constexpr absl::Duration kLockTrusted = absl::Seconds(6);

absl::Status GrantOwnLease(Side& side, int64_t id) {
  etcdserverpb::LeaseGrantRequest request;
  request.set_id(id);
  request.set_ttl(kLockTtl);
  return side.Call<etcdserverpb::LeaseGrantResponse>("/etcdserverpb.Lease/LeaseGrant", request)
      .status();
}

// A lease that cannot be revoked expires.
void RevokeOwnLease(Side& side, int64_t id) {
  etcdserverpb::LeaseRevokeRequest request;
  request.set_id(id);
  side.Start<etcdserverpb::LeaseRevokeResponse>("/etcdserverpb.Lease/LeaseRevoke", request)()
      .IgnoreError();
}

// Returns the TTLs in the order of `ids`; 0 for a lease that does not exist.
absl::StatusOr<std::vector<int64_t>> RenewLeases(Side& side, const std::vector<int64_t>& ids) {
  std::vector<int64_t> ttls;
  if (ids.empty()) return ttls;
  const auto stream = side.link().Open(side.endpoint(), "/etcdserverpb.Lease/LeaseKeepAlive");
  for (const int64_t id : ids) {
    etcdserverpb::LeaseKeepAliveRequest request;
    request.set_id(id);
    stream->Send(request.SerializeAsString(), /*is_last=*/false);
  }
  while (ttls.size() < ids.size()) {
    const auto message = stream->Next(absl::Seconds(2));
    etcdserverpb::LeaseKeepAliveResponse response;
    if (!message.ok() || !*message || !response.ParseFromString(**message)) {
      side.NextMember();
      return side.Blame(absl::UnavailableError("the leases cannot be renewed"));
    }
    ttls.push_back(std::max<int64_t>(response.ttl(), 0));
  }
  return ttls;
}

absl::Status TakenByAnother() {
  return absl::AbortedError("a switch or another `kvctl follow` has the lock of the target");
}

}  // namespace

EtcdKeeper::EtcdKeeper(Side& target, bool is_of_switch)
    : target_(target), is_of_switch_(is_of_switch) {
  thread_ = std::thread([this, side = target]() mutable {
    std::unique_lock lock(mutex_);
    while (!is_ending_) {
      lock.unlock();
      Round(side);
      lock.lock();
      changed_.wait_for(lock, std::chrono::milliseconds(200), [this] { return is_ending_; });
    }
  });
}

EtcdKeeper::~EtcdKeeper() {
  {
    const std::lock_guard lock(mutex_);
    is_ending_ = true;
  }
  changed_.notify_all();
  thread_.join();
  Unlock();
  if (is_of_switch_) RevokeOwnLease(target_, kRequestLease);
}

bool EtcdKeeper::HasLock() const { return target_.world().Now() < locked_until_; }

void EtcdKeeper::Round(Side& side) {
  const auto listed = ListLeases(side);
  if (!listed.ok()) return;
  const absl::Duration now = side.world().Now();
  std::vector<int64_t> ids;
  bool renews_all = false;
  {
    const std::lock_guard lock(mutex_);
    is_requested_ = !is_of_switch_ && std::ranges::binary_search(*listed, kRequestLease);
    renews_all = now < renews_until_;
    if (HasLock()) ids.push_back(kLockLease);
  }
  if (is_of_switch_) ids.push_back(kRequestLease);
  absl::erase_if(due_,
                 [&](const auto& one) { return !std::ranges::binary_search(*listed, one.first); });
  for (const int64_t id : *listed) {
    if (renews_all && id != kLockLease && id != kRequestLease && due_[id] <= now) ids.push_back(id);
  }
  const auto ttls = RenewLeases(side, ids);
  for (size_t i = 0; ttls.ok() && i < ids.size(); ++i) {
    // An early renewal leaves most of the TTL for a restart of this command.
    due_[ids[i]] = now + absl::Seconds((*ttls)[i]) / 10;
    const std::lock_guard lock(mutex_);
    if (ids[i] == kLockLease && HasLock())
      locked_until_ = (*ttls)[i] > 0 ? now + kLockTrusted : now;
  }
}

void EtcdKeeper::Confirm() {
  const std::lock_guard lock(mutex_);
  renews_until_ = target_.world().Now() + absl::Minutes(1);
}

absl::Status EtcdKeeper::Lock() {
  if (CheckLocked().ok()) return absl::OkStatus();
  Unlock();
  KEELSON_TRY_VALUE(listed, ListLeases(target_));
  const bool is_requested = std::ranges::binary_search(listed, kRequestLease);
  if (is_of_switch_ && !is_requested) GrantOwnLease(target_, kRequestLease).IgnoreError();
  if ((is_requested && !is_of_switch_) || std::ranges::binary_search(listed, kLockLease))
    return TakenByAnother();
  const absl::Duration begin = target_.world().Now();
  absl::Status granted = GrantOwnLease(target_, kLockLease);
  if (absl::StrContains(granted.message(), "lease already exists")) return TakenByAnother();
  const std::lock_guard lock(mutex_);
  if (granted.ok()) locked_until_ = begin + kLockTrusted;
  is_requested_ = false;
  return granted;
}

absl::Status EtcdKeeper::CheckLocked() {
  const std::lock_guard lock(mutex_);
  return HasLock() && !is_requested_ ? absl::OkStatus() : TakenByAnother();
}

void EtcdKeeper::Unlock() {
  {
    const std::lock_guard lock(mutex_);
    if (!HasLock()) return;
    locked_until_ = -absl::InfiniteDuration();
  }
  RevokeOwnLease(target_, kLockLease);
}

absl::Status EtcdKeeper::RenewAll() {
  KEELSON_TRY_VALUE(ids, ListLeases(target_));
  std::erase_if(ids, [](int64_t id) { return id == kLockLease || id == kRequestLease; });
  KEELSON_TRY_VALUE(ttls, RenewLeases(target_, ids));
  if (std::ranges::count(ttls, 0) == 0) return absl::OkStatus();
  return target_.Blame(absl::UnavailableError("a lease has expired"));
}

}  // namespace keelson::kvctl::follow
