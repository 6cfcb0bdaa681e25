// Pins each service to an exact image, so that all hosts run the same one.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/compose/pack.h"
#include "cluster/control/context.h"
#include "cluster/control/images/image_choice.h"
#include "cluster/control/images/image_delivery.h"
#include "cluster/model/cluster_view.h"

namespace keelson::control {

struct ImageOptions {
  std::optional<PullPolicy> pull_policy = {};  // overrides the policy of each service
  bool rebuild = false;              // build every service that has a `build`, whatever its policy
  bool may_build = true;             // if false, a policy to build counts as `missing`
  bool may_assume_unchanged = true;  // if false, a registry that is down is an error
  PullPolicy default_policy = {};    // for services without a `pull_policy`
};

struct PinRequest {
  ImageOptions options = {};
  std::vector<std::string> services = {};  // empty for all
  bool dry_run = false;                    // neither builds nor transfers an image
  Delivery delivery = Delivery::kAll;
};

// Pins the services of `package->application` that are not pinned yet, builds their images if
// necessary, and delivers them to the hosts that would run them. If no agent can be asked, it
// reports ImagesNotPinned and succeeds. The error has one line for each service without an image;
// the other services are pinned nevertheless.
// REQUIRES: `view` and `package` outlive the future.
Future<Done> PinImages(const Context& context, const model::ClusterView& view, PinRequest request,
                       compose::Package* package);

// Completes a run of PinImages with Delivery::kFromRegistries, after the release has been stored.
// A failed copy is only a warning: the host tries again, and the rollout shows the result.
// REQUIRES: `view` and `spec` outlive the future.
Future<Done> DeliverRemainingImages(const Context& context, const model::ClusterView& view,
                                    const model::ApplicationSpec& spec);

// Returns the image name that a service gets if it has a `build` but no `image`.
std::string DefaultImageName(const AppId& app, const std::string& service);

}  // namespace keelson::control
