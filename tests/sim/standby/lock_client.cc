#include "tests/sim/standby/lock_client.h"

#include <algorithm>
#include <chrono>
#include <string>

#include "absl/strings/str_cat.h"
#include "proto/etcd/rpc.pb.h"

namespace keelson::sim {

void LockClient::Tick() {
  if (stopped_) return;
  Dice& dice = cluster_.dice();
  if (lease_ == nullptr) {
    Grant();
  } else if (dice.OneIn(12)) {
    GiveUp();
  } else {
    for (Renewer& renewer : renewers_) Renew(renewer);
    if (holder_ != lease_) Acquire();
  }
  cluster_.world().After(dice.Between(Duration(0), std::chrono::milliseconds(700)),
                         [this] { Tick(); });
}

void LockClient::Grant() {
  etcdserverpb::LeaseGrantRequest request;
  request.set_ttl(2 + static_cast<int64_t>(cluster_.dice().Below(4)));
  const auto on_granted = [this, asked = now()](const std::string& bytes) {
    etcdserverpb::LeaseGrantResponse response;
    response.ParseFromString(bytes);
    if (lease_ != nullptr) return;
    lease_ = std::make_shared<Lease>(
        Lease{.id = response.id(), .until = asked + std::chrono::seconds(response.ttl())});
  };
  cluster_.AnyMember().Call("/etcdserverpb.Lease/LeaseGrant", request.SerializeAsString(),
                            on_granted, nullptr);
}

void LockClient::Acquire() {
  etcdserverpb::TxnRequest txn;
  etcdserverpb::Compare& is_free = *txn.add_compare();
  is_free.set_key("lock");
  is_free.set_version(0);
  etcdserverpb::PutRequest& put = *txn.add_success()->mutable_request_put();
  put.set_key("lock");
  put.set_value(absl::StrCat("lock", number_, ".", ++values_));
  put.set_lease(lease_->id);
  const auto on_response = [this, lease = lease_](const std::string& bytes) {
    etcdserverpb::TxnResponse response;
    response.ParseFromString(bytes);
    if (response.succeeded()) OnAcquired(lease);
  };
  cluster_.AnyMember().Call("/etcdserverpb.KV/Txn", txn.SerializeAsString(), on_response, nullptr);
}

void LockClient::OnAcquired(const LeasePtr& lease) {
  if (now() >= lease->until) return;
  if (holder_ != nullptr && now() < holder_->until) {
    cluster_.truth().Violated(
        absl::StrCat("a lock has two holders, with the leases ", holder_->id, " and ", lease->id));
  }
  holder_ = lease;
  cluster_.Count("locks acquired");
}

// Half of the leases are left to expire.
void LockClient::GiveUp() {
  const LeasePtr lease = std::exchange(lease_, nullptr);
  if (cluster_.dice().OneIn(2)) return;
  lease->until = {};
  etcdserverpb::LeaseRevokeRequest request;
  request.set_id(lease->id);
  cluster_.AnyMember().Call("/etcdserverpb.Lease/LeaseRevoke", request.SerializeAsString(), nullptr,
                            nullptr);
}

void LockClient::Connect(Renewer& renewer) {
  renewer.member = &cluster_.AnyMember();
  renewer.member_starts = renewer.member->starts();
  renewer.pending = std::make_shared<std::deque<Renewal>>();
  const auto on_response = [this, &site = modes_.SiteOf(*renewer.member),
                            pending = renewer.pending](const std::string& bytes) {
    etcdserverpb::LeaseKeepAliveResponse response;
    response.ParseFromString(bytes);
    OnRenewed(site, pending->front(), response.ttl());
    pending->pop_front();
  };
  renewer.call =
      renewer.member->Call("/etcdserverpb.Lease/LeaseKeepAlive", "", on_response, nullptr);
}

void LockClient::Renew(Renewer& renewer) {
  if (renewer.call == nullptr || renewer.call->over() ||
      renewer.member->starts() != renewer.member_starts) {
    Connect(renewer);
  }
  if (renewer.call == nullptr) return;
  renewer.pending->push_back({lease_, now(), modes_.SiteOf(*renewer.member).record.epoch()});
  etcdserverpb::LeaseKeepAliveRequest request;
  request.set_id(lease_->id);
  renewer.member->Receive(
      [call = renewer.call, bytes = request.SerializeAsString()] { call->Message(bytes); });
}

void LockClient::OnRenewed(const Site& site, const Renewal& renewal, int64_t ttl) {
  Lease& lease = *renewal.lease;
  if (ttl > 0 && !site.is_primary() && site.record.epoch() == renewal.epoch) {
    cluster_.truth().Violated(absl::StrCat(site.name, " has renewed a lease in the mode ",
                                           v1::FollowMode_Name(site.mode())));
  }
  if (ttl <= 0 && now() < lease.until)
    cluster_.truth().Violated(absl::StrCat("lease ", lease.id, " of a lock has ended early"));
  if (renewal.lease != lease_) return;
  lease.until = std::max(lease.until, renewal.asked + std::chrono::seconds(ttl));
  if (ttl <= 0) lease_ = nullptr;
}

}  // namespace keelson::sim
