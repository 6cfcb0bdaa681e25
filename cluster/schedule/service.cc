#include "cluster/schedule/service.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"

namespace keelson::schedule {
namespace {

// Two processes that write to one directory corrupt most databases.
bool WritesToData(const model::ServiceSpec& spec) {
  return std::any_of(
      spec.mounts.begin(), spec.mounts.end(), [&spec](const model::MountSpec& mount) {
        const std::optional<model::DataKind> kind = LocalDataOf(mount);
        return kind && !mount.read_only && !(kind == model::DataKind::kHostPath && spec.ephemeral);
      });
}

// Whether the container has a name or an address that a second one cannot have.
bool HasUniqueIdentity(const model::ServiceSpec& spec) {
  if (!spec.container_name.empty()) return true;
  if (spec.network_mode.kind == model::NamespaceMode::Kind::kHost) return true;
  return std::any_of(spec.networks.begin(), spec.networks.end(),
                     [](const auto& network) { return !network.second.ipv4_address.empty(); });
}

std::vector<std::string> HostPathsOf(const model::ServiceSpec& spec) {
  std::vector<std::string> paths;
  if (spec.ephemeral || IsGlobal(spec)) return paths;
  for (const model::MountSpec& mount : spec.mounts) {
    if (mount.type != model::MountType::kBind || model::IsSystemPath(mount.source)) continue;
    paths.emplace_back(model::WithoutTrailingSlash(mount.source));
  }
  return paths;
}

bool MustStopFirst(const model::ServiceSpec& spec, const Load& load) {
  if (!load.host_ports.empty() || HasUniqueIdentity(spec) || spec.exclusive) return true;
  const auto& order = spec.deploy.update_config.order;
  return order ? *order == model::UpdateSpec::Order::kStopFirst : WritesToData(spec);
}

}  // namespace

std::optional<Constraint> ConstraintOf(const std::string& text) {
  Constraint constraint{.text = text};
  size_t at = text.find("==");
  if (at == std::string::npos) {
    at = text.find("!=");
    constraint.equal = false;
  }
  if (at == std::string::npos) return std::nullopt;
  constraint.attribute = std::string(absl::StripAsciiWhitespace(text.substr(0, at)));
  constraint.value = std::string(absl::StripAsciiWhitespace(text.substr(at + 2)));
  return constraint;
}

Load LoadOf(const model::ServiceSpec& spec) {
  const model::Resources& reserved = spec.deploy.resources.reservations;
  Load load{.cpus = reserved.cpus.value_or(0),
            .memory = reserved.memory.value_or(spec.limits.mem_reservation.value_or(0))};
  for (const model::PortSpec& port : spec.ports) {
    if (!IsHostPort(port)) continue;
    if (auto published = PublishedOf(port)) load.host_ports.push_back(*std::move(published));
  }
  return load;
}

bool ReservesDevices(const model::ServiceSpec& spec) {
  return !spec.gpus.empty() ||
         (spec.all_keys && !spec.deploy.resources.reservations.devices.empty());
}

bool CreatesHostPaths(const model::ServiceSpec& spec) {
  return std::any_of(spec.mounts.begin(), spec.mounts.end(), [](const model::MountSpec& mount) {
    return mount.type == model::MountType::kBind && mount.bind.create_host_path &&
           !model::IsSystemPath(mount.source);
  });
}

Service ServiceOf(const std::string& name, const model::Shared<model::ServiceSpec>& spec) {
  Load load = LoadOf(*spec);
  const bool stop_first = MustStopFirst(*spec, load);
  Service service{.name = name,
                  .spec = spec,
                  .replicas = ReplicasOf(*spec),
                  .global = IsGlobal(*spec),
                  .stop_first = stop_first,
                  .tolerated = spec->tolerations,
                  .max_per_host = spec->deploy.placement.max_replicas_per_node,
                  .cpus = load.cpus,
                  .memory = load.memory,
                  .platform = spec->platform,
                  .host_ports = std::move(load.host_ports),
                  .host_paths = HostPathsOf(*spec),
                  .beside = NamespaceOwnersOf(*spec)};
  if (!spec->image_platforms.empty()) service.image_platforms = {spec->image_platforms};
  for (const std::string& text : spec->deploy.placement.constraints) {
    if (auto constraint = ConstraintOf(text)) {
      // Hosts had no role up to release d3e5289, and an upgrade must not change what can run.
      if (constraint->attribute == "node.role" && !FollowsSwarm(*spec)) {
        constraint->attribute.clear();
        constraint->text += " (hosts have roles only with --swarm)";
      }
      service.constraints.push_back(*std::move(constraint));
    } else {
      service.invalid_constraints.push_back(text);
    }
  }
  return service;
}

}  // namespace keelson::schedule
