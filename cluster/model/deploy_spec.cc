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

std::span<const std::string_view> NamesOf(UpdateSpec::FailureAction) {
  static constexpr std::string_view kNames[] = {"rollback", "pause", "continue"};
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

std::span<const std::string_view> NamesOf(DeploySpec::EndpointMode) {
  static constexpr std::string_view kNames[] = {"vip", "dnsrr"};
  return kNames;
}

void Describe(Fields<Dependency>& field) {
  field("condition", &Dependency::condition);
  field("required", &Dependency::required);
  field("restart", &Dependency::restart, kLenient);
}

void Describe(Fields<DeviceRequest>& field) {
  field("capabilities", &DeviceRequest::capabilities);
  field("count", &DeviceRequest::count);
  field("device_ids", &DeviceRequest::device_ids);
  field("driver", &DeviceRequest::driver);
  field("options", &DeviceRequest::options);
}

void Describe(Fields<Resources>& field) {
  field("cpus", &Resources::cpus);
  field("memory", &Resources::memory);
  field("pids", &Resources::pids);
  field("devices", &Resources::devices, kLenient);
}

void Describe(Fields<ResourceSpec>& field) {
  field("limits", &ResourceSpec::limits);
  field("reservations", &ResourceSpec::reservations);
}

void Describe(Fields<UpdateSpec>& field) {
  field("parallelism", &UpdateSpec::parallelism);
  field("order", &UpdateSpec::order);
  field("delay", &UpdateSpec::delay, kLenient);
  field("monitor", &UpdateSpec::monitor, kLenient);
  field("failure_action", &UpdateSpec::failure_action, kLenient);
  field("max_failure_ratio", &UpdateSpec::max_failure_ratio, kLenient);
}

void Describe(Fields<RestartPolicySpec>& field) {
  field("condition", &RestartPolicySpec::condition);
  field("max_attempts", &RestartPolicySpec::max_attempts);
  field("delay", &RestartPolicySpec::delay, kLenient);
  field("window", &RestartPolicySpec::window, kLenient);
}

void Describe(Fields<PlacementPreference>& field) { field("spread", &PlacementPreference::spread); }

void Describe(Fields<PlacementSpec>& field) {
  field("constraints", &PlacementSpec::constraints);
  field("max_replicas_per_node", &PlacementSpec::max_replicas_per_node);
  field("preferences", &PlacementSpec::preferences, kLenient);
}

void Describe(Fields<DeploySpec>& field) {
  field("mode", &DeploySpec::mode);
  field("replicas", &DeploySpec::replicas);
  field("update_config", &DeploySpec::update_config);
  field("rollback_config", &DeploySpec::rollback_config, kLenient);
  field("resources", &DeploySpec::resources);
  field("restart_policy", &DeploySpec::restart_policy);
  field("placement", &DeploySpec::placement);
  field("endpoint_mode", &DeploySpec::endpoint_mode, kLenient);
}

}  // namespace keelson::model
