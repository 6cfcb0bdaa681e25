// Makes a compose project the desired release of an application.
#pragma once

#include <string>
#include <vector>

#include "cluster/compose/pack.h"
#include "cluster/control/apps/lifecycle.h"
#include "cluster/control/deploy/service_selection.h"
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
  bool start = true;  // if false, the services that are new or change end up stopped
  bool roll_back = true;
};

// Seals the secrets, pins and delivers the images, uploads the files, and then stores the release.
// The desired state does not change if an earlier step fails. Returns without waiting for the
// containers; see WaitForRollout.
Future<Rollout> Deploy(const Context& context, DeployRequest request);

}  // namespace keelson::control
