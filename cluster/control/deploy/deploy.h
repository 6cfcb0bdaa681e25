// Makes a compose project the desired release of an application.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/compose/pack.h"
#include "cluster/control/apps/lifecycle.h"
#include "cluster/control/data/compose_data.h"
#include "cluster/control/data/project_data.h"
#include "cluster/control/deploy/service_selection.h"
#include "cluster/control/deploy/swarm.h"
#include "cluster/control/deploy/take_over.h"
#include "cluster/control/images/image_pinning.h"

namespace keelson::control {

struct DeployRequest {
  compose::Package package = {};
  // If not empty, only these services and their dependencies change, start and
  // lose their scale.
  std::vector<std::string> services = {};
  Replicas scale = {};  // overrides the compose file
  // Volumes that may start empty, once, if no container can run on their valid copy.
  std::vector<std::string> new_volumes = {};
  // Replaces the containers of `services`, or of all services, even if they have not changed.
  bool force_recreate = false;
  ImageOptions images = {};
  ComposePolicy compose_containers = ComposePolicy::kRefuse;
  DeployScope scope = {};
  bool start = true;    // if false, the services that are new or change end up stopped
  bool create = false;  // the selected services that end up stopped get containers nevertheless
  bool roll_back = true;
  std::optional<std::string> commit = {};  // as in model::Release
  // The result of ReadForDeployment, if the caller has just read it.
  std::shared_ptr<const model::ClusterView> recent_view = {};
  SwarmChoice swarm = {};
};

// The result of the first phase.
struct ResolvedDeployment {
  DeployRequest request = {};    // Its package has the whole release, without new pins of images.
  model::ClusterView view = {};  // The snapshot on which all checks and forecasts rely.
  std::shared_ptr<const model::Release> current = {};  // Null if the application is not deployed.
  bool is_first = false;
  std::set<std::string> selected = {};
  std::set<std::string> recreated = {};
  std::vector<DataPath> data = {};
  std::vector<ComposeData> of_compose = {};
  std::vector<absl::Status> obstacles = {};  // The failures despite which a plan continues.
};

enum class ResolveFor { kDeployment, kPlan };

// Computes and checks the release. For a deployment, it then stores the shares that are missing.
Future<ResolvedDeployment> ResolveDeployment(const Context& context, DeployRequest request,
                                             ResolveFor purpose);

// The checks of the first phase that also apply to a release of a rollback or a recovery. They omit
// backups and copies, because a missing target or host must not prolong an outage.
absl::Status CheckRelease(const model::ClusterView& view, const model::ApplicationSpec& application,
                          const Replicas& scale);

// Resolves the release, delivers its images and files, and commits it. The desired state does not
// change if an earlier phase fails. Returns without waiting for the containers.
Future<Rollout> Deploy(const Context& context, DeployRequest request);

}  // namespace keelson::control
