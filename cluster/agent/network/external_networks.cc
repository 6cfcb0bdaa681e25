#include "cluster/agent/network/external_networks.h"

namespace keelson::agent {
namespace {

// Takes the definition from another allocation, preferably from one on `host`.
void Resolve(const std::string& name, const model::ClusterView& view, const std::string& host,
             model::NetworkSpec& network) {
  for (const auto& [id, task] : view.tasks()) {
    if (!task.allocation) continue;
    const auto defined = task.allocation->networks.find(name);
    if (defined == task.allocation->networks.end() || !model::HasSubnet(defined->second)) continue;
    network = defined->second;
    if (id.host == host) return;
    network.host = id.host;
  }
}

}  // namespace

model::Allocation ResolveExternalNetworks(model::Allocation allocation,
                                          const model::ClusterView& view, const std::string& host) {
  for (auto& [name, network] : allocation.networks) {
    if (network.external) Resolve(name, view, host, network);
  }
  return allocation;
}

}  // namespace keelson::agent
