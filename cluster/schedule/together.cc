#include "cluster/schedule/together.h"

#include <iterator>
#include <utility>

#include "absl/algorithm/container.h"

namespace keelson::schedule {
namespace {

template <typename List>
void Append(List from, List* to) {
  to->insert(to->end(), std::make_move_iterator(from.begin()), std::make_move_iterator(from.end()));
}

bool IsEngineSocket(const model::MountSpec& mount) {
  return mount.type == model::MountType::kBind && mount.source.ends_with("/docker.sock");
}

bool IsLoopback(const model::PortSpec& port) {
  return ScopeOf(port) == model::PortScope::kLoopback;
}

// Several replicas are meant for several hosts.
bool MayBeAnchor(const model::ServiceSpec& spec) {
  return spec.single_host && !IsGlobal(spec) && ReplicasOf(spec) == 1;
}

}  // namespace

bool IsSocketAnchor(const model::ServiceSpec& spec) {
  return MayBeAnchor(spec) && absl::c_any_of(spec.mounts, IsEngineSocket);
}

std::optional<std::string> SingleHostNetworkOf(const model::ApplicationSpec& application) {
  for (const auto& [name, network] : application.networks) {
    if (HasSubnet(network)) return name;
  }
  for (const auto& [service, spec] : application.services) {
    for (const auto& [name, attachment] : spec->networks) {
      if (!attachment.ipv4_address.empty()) return name;
    }
  }
  return std::nullopt;
}

Service WholeOf(const model::ApplicationSpec& application) {
  Service whole{.name = "all services"};
  for (const auto& [name, spec] : application.services) {
    Service one = ServiceOf(name, spec);
    const auto count = static_cast<double>(one.replicas);
    whole.cpus += one.cpus * count;
    whole.memory += one.memory * one.replicas;
    if (!one.platform.empty()) whole.platform = one.platform;
    Append(std::move(one.image_platforms), &whole.image_platforms);
    Append(std::move(one.constraints), &whole.constraints);
    Append(std::move(one.host_ports), &whole.host_ports);
  }
  return whole;
}

bool Affinity::Binds(const std::string& service) const {
  return engine_socket || absl::c_linear_search(anchors, service);
}

bool Affinity::Attracts(const Service& service) const {
  if (anchors.empty() || service.global) return false;
  if (!service.spec->single_host || !service.spec->deploy.placement.preferences.empty())
    return false;
  if (!service.peers.empty()) return Binds(service.name);
  return engine_socket || service.replicas == 1;
}

Affinity AffinityOf(const model::ApplicationSpec& application) {
  Affinity affinity;
  std::vector<std::string> loopback;
  for (const auto& [name, spec] : application.services) {
    if (IsSocketAnchor(*spec)) {
      affinity.anchors.push_back(name);
    } else if (MayBeAnchor(*spec) && absl::c_any_of(spec->ports, IsLoopback)) {
      loopback.push_back(name);
    }
  }
  affinity.engine_socket = !affinity.anchors.empty();
  Append(std::move(loopback), &affinity.anchors);
  return affinity;
}

}  // namespace keelson::schedule
