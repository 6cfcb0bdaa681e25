#include "cluster/agent/store/subnet_claim.h"

#include <optional>
#include <utility>

#include "cluster/model/keys.h"

namespace keelson::agent {

SubnetClaim::SubnetClaim(const client::Client& client, const model::ClusterView& view,
                         Options options)
    : client_(client),
      loop_(client),
      view_(view),
      options_(std::move(options)),
      subnet_(options_.subnet) {}

std::set<int64_t> SubnetClaim::OccupiedOnAnyHost() const {
  const std::vector<int64_t> own = options_.occupied();
  std::set<int64_t> all(own.begin(), own.end());
  for (const auto& [name, host] : view_.hosts()) {
    if (name == options_.host || !host.info) continue;
    all.insert(host.info->occupied_subnets.begin(), host.info->occupied_subnets.end());
  }
  return all;
}

void SubnetClaim::Reconcile() {
  const auto& owners = view_.subnets();
  const auto current = owners.find(subnet_);
  if (current != owners.end() && current->second == options_.host) return;
  const std::set<int64_t> occupied = OccupiedOnAnyHost();
  // A restored store may have lost the claim. The same subnet spares the containers new addresses.
  std::optional<int64_t> free;
  if (subnet_ != 0 && current == owners.end() && !occupied.contains(subnet_)) free = subnet_;
  for (int64_t number = 1; number < options_.subnets; ++number) {
    const auto owner = owners.find(number);
    if (owner == owners.end()) {
      if (!free && !occupied.contains(number)) free = number;
    } else if (owner->second == options_.host) {
      subnet_ = number;
      return options_.assigned(number);
    }
  }
  if (claiming_) return;
  if (!free) {
    return options_.log.Warn(
        "no subnet is free: remove unused hosts with `kvctl node rm`, or choose a wider --network "
        "that the hosts' other networks do not overlap");
  }
  scope_.Spawn(Claim(*free));
}

// The view reports the winner, possibly before the response arrives.
Background SubnetClaim::Claim(int64_t subnet) {
  constexpr absl::Duration kRetryDelay = absl::Milliseconds(200);
  claiming_ = true;
  client::Txn txn;
  txn.If(client::Compare::CreateRevision(model::SubnetKey(subnet)).Equals(0))
      .Then(client::Op::Put(model::SubnetKey(subnet), options_.host));
  KEELSON_AWAIT_RESULT(result, client_.kv().CommitAsync(txn));
  claiming_ = false;
  if (result.ok() && result->succeeded) co_return;
  KEELSON_AWAIT(loop_.Sleep(kRetryDelay));
  Reconcile();
}

}  // namespace keelson::agent
