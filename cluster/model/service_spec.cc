#include "cluster/model/service_spec.h"

#include "cluster/model/codec.h"

namespace keelson::model {

void Describe(Fields<ServiceSpec>& field) {
  field("image", &ServiceSpec::image);
  field("pinned", &ServiceSpec::pinned);
  field("image_platforms", &ServiceSpec::image_platforms);
  field("platform", &ServiceSpec::platform);
  field("pull_policy", &ServiceSpec::pull_policy);
  field("container_name", &ServiceSpec::container_name);
  field("hostname", &ServiceSpec::hostname);
  field("domainname", &ServiceSpec::domainname);
  field("labels", &ServiceSpec::labels);
  field("annotations", &ServiceSpec::annotations, kLenient);
  field.Inline(&ServiceSpec::process);
  field.Inline(&ServiceSpec::security);
  field.Inline(&ServiceSpec::limits);
  field("gpus", &ServiceSpec::gpus);
  field("restart", &ServiceSpec::restart);
  field("healthcheck", &ServiceSpec::healthcheck);
  field("logging", &ServiceSpec::logging);
  field("pre_start", &ServiceSpec::pre_start);
  field("post_start", &ServiceSpec::post_start);
  field("pre_stop", &ServiceSpec::pre_stop);
  field("volumes", &ServiceSpec::mounts);
  field("volumes_from", &ServiceSpec::volumes_from);
  field("network_mode", &ServiceSpec::network_mode);
  field("networks", &ServiceSpec::networks);
  field("mac_address", &ServiceSpec::mac_address);
  field.Inline(&ServiceSpec::resolver);
  field("ports", &ServiceSpec::ports);
  field("expose", &ServiceSpec::expose);
  field("depends_on", &ServiceSpec::depends_on);
  field("deploy", &ServiceSpec::deploy);
  field("x-exclusive", &ServiceSpec::exclusive);
  field("x-ephemeral", &ServiceSpec::ephemeral, kLenient);
  field("x-proxy-protocol", &ServiceSpec::proxy_protocol, kLenient);
  field("x-priority", &ServiceSpec::priority);
  field("x-tolerations", &ServiceSpec::tolerations, kLenient);
  field("x-single-host", &ServiceSpec::single_host, kLenient);
  field("schedule", &ServiceSpec::schedule);
  field("routes", &ServiceSpec::routes);
  field("canary", &ServiceSpec::canary);
  field("listing", &ServiceSpec::listing);
  field("registry_links", &ServiceSpec::registry_links);
  field("templates", &ServiceSpec::templates);
  field("neighbours", &ServiceSpec::neighbours);
  field("create_only", &ServiceSpec::create_only);
  field("all_keys", &ServiceSpec::all_keys);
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
