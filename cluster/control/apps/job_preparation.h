// Prepares a job from a compose project instead of from the deployed release, as Docker Compose's
// `run` does. The service itself is not deployed, and keeps its containers if it has any.
#pragma once

#include <string>

#include "cluster/control/deploy/deploy.h"

namespace keelson::control {

struct JobPreparation {
  compose::Package package = {};
  std::string service = {};
  ImageOptions images = {};
  bool start_dependencies = true;
  std::set<std::string> removed = {};  // as in DeployScope
  // Volumes that only the job mounts. No release lists them, so `down --volumes` keeps them.
  std::set<std::string> borrowed_volumes = {};
};

// Deploys the service's dependencies and waits for their conditions. Then it delivers the image and
// the files of the service, and returns JobRequest::application. An application that does not exist
// yet is created, possibly without services. Reports what Deploy and WaitForServices do.
Future<model::ApplicationSpec> PrepareJob(const Context& context, JobPreparation preparation);

}  // namespace keelson::control
