// The part of a service that says how many containers run, where, and in which order they start.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/model/origin.h"

namespace keelson::model {

struct Dependency {
  enum class Condition { kStarted, kHealthy, kCompleted };
  Condition condition = Condition::kStarted;
  bool required = true;
  Origin origin = {};
  friend bool operator==(const Dependency&, const Dependency&) = default;
};
void Describe(Fields<Dependency>& field);

struct Resources {
  std::optional<double> cpus = {};
  std::optional<int64_t> memory = {};  // bytes
  std::optional<int64_t> pids = {};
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
  int64_t parallelism = 1;  // The number of slots that are replaced at a time; 0 replaces all.
  std::optional<Order> order = {};
  Origin origin = {};
  friend bool operator==(const UpdateSpec&, const UpdateSpec&) = default;
};

struct RestartPolicySpec {
  enum class Condition { kAny, kNone, kOnFailure };
  Condition condition = Condition::kAny;
  int64_t max_attempts = 0;  // As in Docker, 0 sets no limit.
  Origin origin = {};
  friend bool operator==(const RestartPolicySpec&, const RestartPolicySpec&) = default;
};

struct PlacementSpec {
  std::vector<std::string> constraints = {};  // "node.labels.disk == ssd"
  int64_t max_replicas_per_node = 0;          // As in Docker, 0 sets no limit.
  Origin origin = {};
  friend bool operator==(const PlacementSpec&, const PlacementSpec&) = default;
};

struct DeploySpec {
  enum class Mode { kReplicated, kGlobal, kReplicatedJob, kGlobalJob };
  Mode mode = Mode::kReplicated;
  std::optional<int64_t> replicas = {};
  UpdateSpec update_config = {};
  ResourceSpec resources = {};
  std::optional<RestartPolicySpec> restart_policy = {};
  PlacementSpec placement = {};
  Origin origin = {};
  friend bool operator==(const DeploySpec&, const DeploySpec&) = default;
};
void Describe(Fields<DeploySpec>& field);

}  // namespace keelson::model
