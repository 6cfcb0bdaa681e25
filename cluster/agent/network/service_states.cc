#include "cluster/agent/network/service_states.h"

#include <set>
#include <utility>

#include "cluster/net/firewall/service_addresses.h"

namespace keelson::agent {
namespace {

bool IsAboutToRun(const model::Task& task) {
  if (task.allocation->stopped) return false;
  if (!task.status) return true;
  const model::Phase phase = task.status->phase;
  return phase != model::Phase::kComplete && phase != model::Phase::kFailed &&
         !task.status->failing();
}

// Whether callers should wait for a container. A service has no allocation before its first start,
// and for a moment during a stop-first update.
bool ExpectsContainer(const model::ClusterView& view, const std::string& host,
                      const model::ServiceAddress& record) {
  bool is_allocated = false;
  for (const auto* const entry : view.TasksOf(record.app)) {
    const auto& [id, task] = *entry;
    if (!task.allocation || task.allocation->service() != record.service) continue;
    is_allocated = true;
    if ((id.host == host || view.IsLive(id.host)) && IsAboutToRun(task)) return true;
  }
  return !is_allocated && !record.idle;
}

}  // namespace

std::optional<net::Ipv4> ServiceAddressOf(const model::ClusterView& view, const net::Subnet& range,
                                          const model::ServiceId& service) {
  const std::optional<model::AddressNumber> number = view.resources().AddressOf(service);
  if (!number) return std::nullopt;
  return net::ServiceAddressOf(range, *number);
}

void AddServices(const model::ClusterView& view, net::NetworkState& state) {
  std::set<net::Ipv4> running;
  for (const auto& [name, network] : state.networks) {
    for (const net::Member& member : network.members) {
      if (member.runs && member.service_address) running.insert(*member.service_address);
    }
  }
  for (const auto& [number, record] : view.resources().addresses()) {
    for (const auto& [name, aliases] : record.networks) {
      const auto network = state.networks.find(name);
      if (network == state.networks.end() || view.resources().AddressOf(record.id()) != number)
        continue;
      net::Service service{net::ServiceAddressOf(state.range, number), {record.service}};
      service.names.insert(service.names.end(), aliases.begin(), aliases.end());
      service.down =
          !running.contains(service.address) && !ExpectsContainer(view, state.host, record);
      network->second.services.push_back(std::move(service));
    }
  }
}

}  // namespace keelson::agent
