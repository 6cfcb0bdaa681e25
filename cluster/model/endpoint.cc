#include "cluster/model/endpoint.h"

namespace keelson::model {
namespace {

ServiceSpec PublicSpec(const ServiceSpec& spec) {
  ServiceSpec part = PartOfSpec(spec, kInEndpoint);
  for (RouteSpec& route : part.routes) route.users.clear();
  return part;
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
