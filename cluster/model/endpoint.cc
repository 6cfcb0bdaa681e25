#include "cluster/model/endpoint.h"

namespace keelson::model {
namespace {

ServiceSpec PublicSpec(const ServiceSpec& spec) {
  std::vector<RouteSpec> routes = spec.routes;
  for (RouteSpec& route : routes) route.users.clear();
  return {.image = spec.image,
          .pinned = spec.pinned,
          .container_name = spec.container_name,
          .hostname = spec.hostname,
          .network_mode = spec.network_mode,
          .networks = spec.networks,
          .ports = spec.ports,
          .expose = spec.expose,
          .proxy_protocol = spec.proxy_protocol,
          .routes = std::move(routes),
          .canary = spec.canary,
          .listing = spec.listing};
}

// Unknown fields of the allocation are dropped, since they may be private.
Allocation WithOnlySpec(Allocation allocation, ServiceSpec spec) {
  allocation.spec = std::move(spec);
  allocation.volumes.clear();
  allocation.origin = {};
  return allocation;
}

}  // namespace

Endpoint::Endpoint(const Allocation& allocation)
    : public_(WithOnlySpec(allocation, PublicSpec(*allocation.spec))) {}

std::string ToJson(const Endpoint& endpoint) { return ToJson(endpoint.allocation()); }

absl::StatusOr<Endpoint> ReadEndpoint(std::string_view json, const TaskId& task) {
  const auto allocation = ReadAllocation(json, task);
  if (!allocation.ok()) return allocation.status();
  return Endpoint(*allocation);
}

Allocation OrphanReportOf(const Allocation& allocation) {
  ServiceSpec spec = PublicSpec(*allocation.spec);
  spec.deploy = allocation.spec->deploy;
  spec.limits.mem_reservation = allocation.spec->limits.mem_reservation;
  for (const MountSpec& mount : allocation.spec->mounts) {
    if (!LocalDataOf(mount)) continue;
    spec.mounts.push_back({mount.type, mount.source, mount.target, mount.read_only});
  }
  spec.ephemeral = allocation.spec->ephemeral;
  spec.exclusive = allocation.spec->exclusive;
  return WithOnlySpec(allocation, std::move(spec));
}

}  // namespace keelson::model
