#include "cluster/model/deploy_spec.h"

#include "cluster/model/codec.h"

namespace keelson::model {

std::span<const std::string_view> NamesOf(Dependency::Condition) {
  static constexpr std::string_view kNames[] = {"service_started", "service_healthy",
                                                "service_completed_successfully"};
  return kNames;
}

std::span<const std::string_view> NamesOf(UpdateSpec::Order) {
  static constexpr std::string_view kNames[] = {"start-first", "stop-first"};
  return kNames;
}

std::span<const std::string_view> NamesOf(RestartPolicySpec::Condition) {
  static constexpr std::string_view kNames[] = {"any", "none", "on-failure"};
  return kNames;
}

std::span<const std::string_view> NamesOf(DeploySpec::Mode) {
  static constexpr std::string_view kNames[] = {"replicated", "global", "replicated-job",
                                                "global-job"};
  return kNames;
}

void Describe(Fields<Dependency>& field) {
  field("condition", &Dependency::condition);
  field("required", &Dependency::required);
}

void Describe(Fields<Resources>& field) {
  field("cpus", &Resources::cpus);
  field("memory", &Resources::memory);
  field("pids", &Resources::pids);
}

void Describe(Fields<ResourceSpec>& field) {
  field("limits", &ResourceSpec::limits);
  field("reservations", &ResourceSpec::reservations);
}

void Describe(Fields<UpdateSpec>& field) {
  field("parallelism", &UpdateSpec::parallelism);
  field("order", &UpdateSpec::order);
}

void Describe(Fields<RestartPolicySpec>& field) {
  field("condition", &RestartPolicySpec::condition);
  field("max_attempts", &RestartPolicySpec::max_attempts);
}

void Describe(Fields<PlacementSpec>& field) {
  field("constraints", &PlacementSpec::constraints);
  field("max_replicas_per_node", &PlacementSpec::max_replicas_per_node);
}

void Describe(Fields<DeploySpec>& field) {
  field("mode", &DeploySpec::mode);
  field("replicas", &DeploySpec::replicas);
  field("update_config", &DeploySpec::update_config);
  field("resources", &DeploySpec::resources);
  field("restart_policy", &DeploySpec::restart_policy);
  field("placement", &DeploySpec::placement);
}

}  // namespace keelson::model
