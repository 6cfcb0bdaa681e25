// Shows what a deployment would do, and changes nothing.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/control/deploy/deploy.h"
#include "cluster/control/deploy/discovery_advice.h"
#include "cluster/control/deploy/pending_fixes.h"
#include "cluster/mirror/controllers/survival.h"
#include "cluster/model/allocation.h"
#include "cluster/model/app_records.h"
#include "cluster/model/backup_coverage.h"
#include "cluster/model/inventory.h"
#include "cluster/model/route_health.h"
#include "cluster/schedule/together.h"

namespace keelson::control {

struct PlanStep {
  enum class Action { kKeep, kCreate, kReplace, kRemove };
  Action action = Action::kKeep;
  // For kRemove, the current allocation; otherwise the future one.
  model::Allocation allocation = {};
};

// A volume that keeps a container on its host.
struct PlannedVolume {
  std::string service = {};
  std::string host = {};
  model::DataMount mount = {};
};

struct Plan {
  std::vector<PlanStep> steps = {};
  std::vector<model::Waiting> unplaceable = {};
  std::vector<model::Port> ports = {};
  // A network with a subnet of its own, which keeps the whole application on one host.
  std::optional<std::string> single_host_network = {};
  schedule::Affinity affinity = {};
  std::set<std::string> apart = {};  // The services that it binds, and that run on another host.
  std::vector<PlannedVolume> volumes = {};
  std::set<std::string> removed_hosts = {};  // The hosts of `volumes` that have left the cluster.
  std::set<std::string> data_paths = {};     // The paths of the project that are data.
  std::vector<PendingFix> pending = {};
  std::vector<DiscoveryAdvice> discovery = {};
  model::BackupCoverage backups = {};
  std::vector<model::RouteState> routes = {};
  std::optional<mirror::Survival> survival = {};  // With two copies. `volumes` lacks those.
  std::vector<absl::Status> obstacles = {};       // The failures that a deployment would meet.
  absl::Status compose_containers = {};           // ComposePolicy::kTakeOver would resolve it

  bool CanRun() const { return unplaceable.empty() && obstacles.empty(); }
};

// Reports ImageNotice, ImageChanged and ImagesNotPinned. Fails if the store cannot be read, or if
// no port is free.
Future<Plan> PlanDeployment(const Context& context, DeployRequest request);

}  // namespace keelson::control
