// Decides which network answers a name that several networks of a container have.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>

#include "absl/time/time.h"
#include "client/keelson/event_loop.h"
#include "cluster/model/cluster_view.h"
#include "cluster/net/network_state.h"

namespace keelson::agent {

// The applications with a service in each network. A guest counts as one without a name.
using NetworkUsers = std::map<std::string, std::set<model::AppId>>;

// Returns the rank of each of the container's networks, from 0. The application's own networks come
// first. Among equals the order is that of Docker's resolver: the highest `gw_priority`, then the
// networks that are not internal, then the name. Docker does not consider `priority` for it.
// A network with a subnet precedes others of its `gw_priority`: peers may rely on that range.
std::map<std::string, int64_t> NetworkRanksOf(const model::Allocation& allocation,
                                              const NetworkUsers& users);

// A service without an address has no record between two of its containers. Its names stay in their
// networks for a minute, so that another application's service does not answer them meanwhile.
class RecentNames {
 public:
  // Remembers the names of the state's containers, and adds those that have gone recently.
  void AddTo(net::NetworkState& state, client::EventLoop::Instant now);
  // Whether AddTo would forget a name.
  bool HasExpired(client::EventLoop::Instant now) const;

 private:
  using Name = std::pair<std::string, std::string>;  // A network, and a name in it.

  std::set<Name> present_;
  std::map<Name, client::EventLoop::Instant> gone_since_;
};

}  // namespace keelson::agent
