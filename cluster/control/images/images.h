// Pulls and builds the images of a project ahead of its deployment.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/compose/pack.h"
#include "cluster/control/context.h"
#include "cluster/control/images/image_choice.h"

namespace keelson::control {

struct PullRequest {
  compose::Package package = {};
  std::vector<std::string> services = {};  // empty for all
  std::optional<PullPolicy> policy = {};   // overrides the policy of each service
};

struct PulledImage {
  std::string service = {};
  std::string reference = {};     // the plain name if the image could not be pinned
  bool is_from_registry = false;  // Otherwise the policy has kept the image that the cluster has.
};

// Delivers images from registries to the hosts that would run them, and changes no application.
// The next deployment uses these images even if it does not ask the registry.
// Skips the services whose image exists only as a build. Reports and fails as PinImages does.
Future<std::vector<PulledImage>> PullImages(const Context& context, PullRequest request);

// Returns the services with data whose tags have moved, so that a deployment would upgrade them.
// Reports nothing. An image that cannot be looked up is left to the deployment.
Future<std::vector<ImageChanged>> FindDataUpgrades(const Context& context, PullRequest request);

struct BuildRequest {
  std::vector<compose::Build> builds = {};
  std::vector<std::string> services = {};  // empty for all
  BuildOptions options = {};
  bool push = false;
  AppId app = {};  // required for a push
};

// Builds the images on the workstation, one after another, and stops at the first failure. Reports
// BuildOutput and ImageBuilt. Returns the number of images. Does not use the store.
Future<int> BuildImages(const Context& context, BuildRequest request);

// Pushes the image under its name and under its `build.tags`, and reports BuildOutput. Skips an
// image with the default name, which names no registry, and reports an ImageNotice instead.
// REQUIRES: `build` outlives the future.
Future<Done> PushBuild(const Context& context, AppId app, const compose::Build& build);

}  // namespace keelson::control
