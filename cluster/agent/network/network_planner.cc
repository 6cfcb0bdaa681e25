#include "cluster/agent/network/network_planner.h"

#include "base/try.h"

namespace keelson::agent {

absl::StatusOr<NetworkPlan> NetworkPlanner::PlanHosts(const HostNetwork& network,
                                                      const TunnelKey& key) {
  const model::ClusterView& view = host_.cache().view();
  KEELSON_TRY_VALUE(state, StateOfHosts(view, name_, {range_, network.nameservers}));
  host_.SetHostNetworkProblems(CheckHostNetwork(network, view, state));
  AddTunnel(view, host_.tunnel_mode(), key, state);
  std::string hosts = net::ToJson(std::exchange(state.hosts, {}));
  // An equal list keeps its identity, which makes the comparison of two plans cheap.
  const bool is_same = without_containers_.ok() && *without_containers_->hosts == hosts;
  return NetworkPlan{std::move(state), is_same ? without_containers_->hosts : std::move(hosts)};
}

absl::StatusOr<NetworkPlan> NetworkPlanner::Plan(const HostNetwork& network, const TunnelKey& key,
                                                 std::vector<model::Guest> guests) {
  Inputs inputs{host_.cache().host_changes(), network, host_.tunnel_mode(), key.public_key};
  if (inputs_ != inputs) without_containers_ = PlanHosts(network, key);
  inputs_ = std::move(inputs);
  absl::StatusOr<NetworkPlan> plan = without_containers_;
  if (!plan.ok()) return plan;
  AddContainers(host_.cache().view(), {.range = range_, .guests = std::move(guests)},
                host_.statuses(), plan->state);
  AddContainerSettings(host_.local_state().allocations, host_.statuses(), plan->state);
  return plan;
}

}  // namespace keelson::agent
