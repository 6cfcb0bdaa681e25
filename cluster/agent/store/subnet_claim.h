// Claims one /24 of the overlay network's range for this host. The host keeps it until `node rm`.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "client/keelson/client.h"
#include "cluster/agent/agent_log.h"
#include "cluster/agent/background.h"
#include "cluster/model/cluster_view.h"

namespace keelson::agent {

// Loop thread only.
class SubnetClaim {
 public:
  struct Options {
    std::string host = {};
    int64_t subnet = 0;  // the number that the host had before, or 0
    // Runs when the store assigns the host another subnet than the one that it has.
    std::function<void(int64_t subnet)> assigned = {};
    AgentLog log = {};
    // Returns this host's HostInfo::occupied_subnets, which the view may not have yet.
    std::function<std::vector<int64_t>()> occupied = [] { return std::vector<int64_t>(); };
    int64_t subnets = 256;  // in the cluster's range
  };

  // `client` and `view` outlive it.
  SubnetClaim(const client::Client& client, const model::ClusterView& view, Options options);

  // Call it whenever the complete view has changed.
  void Reconcile();

 private:
  std::set<int64_t> OccupiedOnAnyHost() const;
  Background Claim(int64_t subnet);

  const client::Client& client_;
  const client::EventLoop loop_;
  const model::ClusterView& view_;
  const Options options_;
  int64_t subnet_;
  bool claiming_ = false;
  Scope scope_;
};

}  // namespace keelson::agent
