// The part of a service that says how many containers run, where, and in which order they start.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "cluster/model/origin.h"

namespace keelson::model {

struct Dependency {
  enum class Condition { kStarted, kHealthy, kCompleted };
  Condition condition = Condition::kStarted;
  bool required = true;
  bool restart = false;  // The service is replaced whenever the dependency is.
  Origin origin = {};
  friend bool operator==(const Dependency&, const Dependency&) = default;
};
void Describe(Fields<Dependency>& field);

// Devices that a driver of the engine provides, such as GPUs.
struct DeviceRequest {
  std::vector<std::string> capabilities = {};
  std::string count = {};  // A number, or "all".
  std::vector<std::string> device_ids = {};
  std::string driver = {};
  std::map<std::string, std::string> options = {};
  Origin origin = {};
  friend bool operator==(const DeviceRequest&, const DeviceRequest&) = default;
};
void Describe(Fields<DeviceRequest>& field);

struct Resources {
  std::optional<double> cpus = {};
  std::optional<int64_t> memory = {};  // bytes
  std::optional<int64_t> pids = {};
  std::vector<DeviceRequest> devices = {};
  Origin origin = {};
  friend bool operator==(const Resources&, const Resources&) = default;
};

struct ResourceSpec {
  Resources limits = {};
  Resources reservations = {};
  Origin origin = {};
  friend bool operator==(const ResourceSpec&, const ResourceSpec&) = default;
};

struct UpdateSpec {
  enum class Order { kStartFirst, kStopFirst };
  enum class FailureAction { kRollback, kPause, kContinue };
  int64_t parallelism = 1;  // The number of slots that are replaced at a time; 0 replaces all.
  std::optional<Order> order = {};
  absl::Duration delay = {};    // From a new container's readiness to the next replacement.
  absl::Duration monitor = {};  // How long each new container must stay ready.
  // If absent, a failure causes a rollback that spares data (cluster/schedule/rollback.h).
  std::optional<FailureAction> failure_action = {};
  double max_failure_ratio = 0;  // The part of the slots that may fail before that action.
  Origin origin = {};
  friend bool operator==(const UpdateSpec&, const UpdateSpec&) = default;
};

struct RestartPolicySpec {
  enum class Condition { kAny, kNone, kOnFailure };
  Condition condition = Condition::kAny;
  int64_t max_attempts = 0;  // As in Docker, 0 sets no limit.
  absl::Duration delay = {};
  absl::Duration window = {};  // Only attempts of this period count. Zero counts all.
  Origin origin = {};
  friend bool operator==(const RestartPolicySpec&, const RestartPolicySpec&) = default;
};

struct PlacementPreference {
  std::string spread = {};  // "node.labels.zone"
  Origin origin = {};
  friend bool operator==(const PlacementPreference&, const PlacementPreference&) = default;
};

struct PlacementSpec {
  std::vector<std::string> constraints = {};  // "node.labels.disk == ssd"
  int64_t max_replicas_per_node = 0;          // As in Docker, 0 sets no limit.
  std::vector<PlacementPreference> preferences = {};
  Origin origin = {};
  friend bool operator==(const PlacementSpec&, const PlacementSpec&) = default;
};

struct DeploySpec {
  enum class Mode { kReplicated, kGlobal, kReplicatedJob, kGlobalJob };
  // Whether the service's names resolve to its stable address, or to its containers.
  enum class EndpointMode { kVirtualIp, kDnsRoundRobin };
  Mode mode = Mode::kReplicated;
  std::optional<int64_t> replicas = {};
  UpdateSpec update_config = {};
  std::optional<UpdateSpec> rollback_config = {};
  ResourceSpec resources = {};
  std::optional<RestartPolicySpec> restart_policy = {};
  PlacementSpec placement = {};
  std::optional<EndpointMode> endpoint_mode = {};
  Origin origin = {};
  friend bool operator==(const DeploySpec&, const DeploySpec&) = default;
};
void Describe(Fields<DeploySpec>& field);

}  // namespace keelson::model
