#include "cluster/agent/network/name_order.h"

#include <algorithm>
#include <tuple>
#include <vector>

namespace keelson::agent {
namespace {

constexpr absl::Duration kKeepGoneName = absl::Minutes(1);

// In the order of preference. Two projects can also share a network that both declare by `name`.
enum class Sharing { kAlone, kNamedAfterProject, kDeclared, kExternal };

Sharing SharingOf(const model::AppId& app, const std::string& name,
                  const model::NetworkSpec& network, const NetworkUsers& users) {
  const auto found = users.find(name);
  if (found == users.end() || found->second.size() == found->second.count(app))
    return Sharing::kAlone;
  if (network.external) return Sharing::kExternal;
  return name.starts_with(app.str() + "_") ? Sharing::kNamedAfterProject : Sharing::kDeclared;
}

}  // namespace

std::map<std::string, int64_t> NetworkRanksOf(const model::Allocation& allocation,
                                              const NetworkUsers& users) {
  std::vector<std::tuple<Sharing, int64_t, bool, bool, std::string>> order;
  for (const auto& [name, attachment] : allocation.spec->networks) {
    const auto found = allocation.networks.find(name);
    const model::NetworkSpec network =
        found != allocation.networks.end() ? found->second : model::NetworkSpec();
    // The complement reverses the order of the priorities, and cannot overflow.
    order.emplace_back(SharingOf(allocation.app(), name, network, users), ~attachment.gw_priority,
                       !HasSubnet(network), network.internal, name);
  }
  std::sort(order.begin(), order.end());
  std::map<std::string, int64_t> ranks;
  for (int64_t rank = 0; const auto& entry : order) ranks[std::get<std::string>(entry)] = rank++;
  return ranks;
}

void RecentNames::AddTo(net::NetworkState& state, client::EventLoop::Instant now) {
  std::set<Name> present;
  for (const auto& [name, network] : state.networks) {
    for (const std::string& known : network.names) present.emplace(name, known);
    for (const net::Member& member : network.members) {
      if (member.service.empty() || member.service_address) continue;
      for (const std::string& known : member.names) present.emplace(name, known);
    }
  }
  for (const Name& name : present_) gone_since_.emplace(name, now);
  present_ = std::move(present);
  std::erase_if(gone_since_, [&](const auto& gone) {
    return present_.contains(gone.first) || now - gone.second >= kKeepGoneName ||
           !state.networks.contains(gone.first.first);
  });
  for (const auto& [name, since] : gone_since_)
    state.networks[name.first].names.push_back(name.second);
}

bool RecentNames::HasExpired(client::EventLoop::Instant now) const {
  return std::ranges::any_of(
      gone_since_, [now](const auto& gone) { return now - gone.second >= kKeepGoneName; });
}

}  // namespace keelson::agent
