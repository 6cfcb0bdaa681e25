#include "cluster/model/service_spec.h"

#include "cluster/model/codec.h"

namespace keelson::model {
namespace {

// Each field must name the parts that have it. The stored name and the presence follow. A field
// without a name is a group, whose fields are stored beside the others.
template <typename Visitor>
void VisitServiceFields(const Visitor& field) {
  field(&ServiceSpec::image, kInHash | kInRuns | kInEndpoint, "image");
  field(&ServiceSpec::pinned, kInHash | kInRuns | kInEndpoint, "pinned");
  field(&ServiceSpec::image_platforms, kInRuns, "image_platforms");
  field(&ServiceSpec::platform, kInHash | kInRuns, "platform");
  field(&ServiceSpec::pull_policy, kInRuns, "pull_policy");
  field(&ServiceSpec::container_name, kInHash | kInEndpoint, "container_name");
  field(&ServiceSpec::underscore_names, kInHash | kInEndpoint, "underscore_names");
  field(&ServiceSpec::hostname, kInHash | kInEndpoint, "hostname");
  field(&ServiceSpec::domainname, kInHash | kInRuns, "domainname");
  field(&ServiceSpec::labels, kInHash | kInRuns, "labels");
  field(&ServiceSpec::annotations, kInHash | kInRuns, "annotations", kLenient);
  field(&ServiceSpec::process, kInHash | kInRuns);
  field(&ServiceSpec::security, kInHash | kInRuns);
  field(&ServiceSpec::limits, kInHash | kInRuns);
  field(&ServiceSpec::gpus, kInHash | kInRuns, "gpus");
  field(&ServiceSpec::restart, kInHash, "restart");
  field(&ServiceSpec::healthcheck, kInHash, "healthcheck");
  field(&ServiceSpec::logging, kInHash | kInRuns, "logging");
  field(&ServiceSpec::pre_start, kInHash | kInRuns, "pre_start");
  field(&ServiceSpec::post_start, kInHash, "post_start");
  field(&ServiceSpec::pre_stop, kInHash, "pre_stop");
  field(&ServiceSpec::mounts, kInHash | kInRuns, "volumes");
  field(&ServiceSpec::volumes_from, kInHash | kInRuns, "volumes_from");
  field(&ServiceSpec::network_mode, kInHash | kInRuns | kInEndpoint, "network_mode");
  field(&ServiceSpec::networks, kInHash | kInRuns | kInEndpoint, "networks");
  field(&ServiceSpec::mac_address, kInHash | kInRuns, "mac_address");
  field(&ServiceSpec::resolver, kInHash | kInRuns);
  field(&ServiceSpec::ports, kInHash | kInEndpoint, "ports");
  field(&ServiceSpec::expose, kInHash | kInEndpoint, "expose");
  field(&ServiceSpec::depends_on, kInNoPart, "depends_on");
  field(&ServiceSpec::deploy, kInHash, "deploy");
  field(&ServiceSpec::exclusive, kInHash | kInRuns, "x-exclusive");
  field(&ServiceSpec::ephemeral, kInRuns, "x-ephemeral", kLenient);
  field(&ServiceSpec::proxy_protocol, kInRuns | kInEndpoint, "x-proxy-protocol", kLenient);
  field(&ServiceSpec::priority, kInRuns, "x-priority");
  field(&ServiceSpec::tolerations, kInRuns, "x-tolerations", kLenient);
  field(&ServiceSpec::single_host, kInRuns, "x-single-host", kLenient);
  field(&ServiceSpec::schedule, kInNoPart, "schedule");
  field(&ServiceSpec::routes, kInEndpoint, "routes");
  field(&ServiceSpec::canary, kInEndpoint, "canary");
  field(&ServiceSpec::listing, kInEndpoint, "listing");
  field(&ServiceSpec::registry_links, kInRuns, "registry_links");
  field(&ServiceSpec::templates, kInHash | kInRuns, "templates");
  field(&ServiceSpec::neighbours, kInHash | kInRuns, "neighbours");
  field(&ServiceSpec::create_only, kInHash, "create_only");
  field(&ServiceSpec::swarm, kInHash | kInRuns, "swarm");
  field(&ServiceSpec::all_keys, kInHash | kInRuns, "all_keys");
}

struct ServiceDescriber {
  void operator()(auto group, int /*parts*/) const { field.Inline(group); }
  void operator()(auto member, int /*parts*/, std::string_view name,
                  Presence presence = kOptional) const {
    field(name, member, presence);
  }
  Fields<ServiceSpec>& field;
};

}  // namespace

void Describe(Fields<ServiceSpec>& field) { VisitServiceFields(ServiceDescriber{field}); }

ServiceSpec PartOfSpec(const ServiceSpec& spec, SpecPart part) {
  ServiceSpec result;
  VisitServiceFields([&](auto member, int parts, auto... /*stored_as*/) {
    if ((parts & part) != 0) result.*member = spec.*member;
  });
  return result;
}

Restart RestartOf(const ServiceSpec& spec) {
  using When = RestartPolicySpec::Condition;
  const std::optional<RestartPolicySpec>& policy = spec.deploy.restart_policy;
  if (spec.restart) return *spec.restart;
  if (!policy || policy->condition == When::kNone) return {};
  if (policy->condition == When::kAny) return {.mode = Restart::Mode::kUnlessStopped};
  return {Restart::Mode::kOnFailure, policy->max_attempts};
}

bool HasTimedRestarts(const ServiceSpec& spec) {
  using When = RestartPolicySpec::Condition;
  const std::optional<RestartPolicySpec>& policy = spec.deploy.restart_policy;
  if (!spec.all_keys || !policy || policy->condition == When::kNone) return false;
  if (policy->delay > absl::ZeroDuration()) return true;
  return policy->max_attempts > 0 &&
         (policy->window > absl::ZeroDuration() || policy->condition == When::kAny);
}

std::vector<std::string> NamespaceOwnersOf(const ServiceSpec& spec) {
  std::vector<std::string> owners;
  for (const NamespaceMode* mode : {&spec.network_mode, &spec.security.pid, &spec.security.ipc}) {
    if (mode->kind == NamespaceMode::Kind::kService) owners.push_back(mode->name);
  }
  for (const std::string& from : spec.volumes_from) {
    if (!from.starts_with("container:")) owners.push_back(from.substr(0, from.find(':')));
  }
  std::erase(owners, "");
  return owners;
}

}  // namespace keelson::model
