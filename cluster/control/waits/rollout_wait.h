// Waits until a rollout has ended.
#pragma once

#include "cluster/control/application_store.h"
#include "cluster/control/waits/cluster_watch.h"
#include "cluster/model/route_health.h"

namespace keelson::control {

struct RolloutResult {
  enum class Outcome {
    kSucceeded,      // the application is ready, stopped or paused, as requested
    kSuperseded,     // a later change replaced this rollout
    kFailed,         // there was no release to roll back to
    kRolledBack,     // release `status.good` is running again
    kRollbackStuck,  // release `status.good` does not run either; `status.stuck` says why
    kUnreachable,  // the containers are ready, but clients cannot reach them; see `status.message`
    kDegraded,  // the release stays, but requested services that it has not changed are `failing`
  };
  Outcome outcome = Outcome::kSucceeded;
  model::RolloutStatus status = {};
};

// Containers that the rollout has replaced or stopped may still be shutting down when it ends.
// Reports TaskChanged, ServiceWaiting and FailedTaskOutput. Future::Cancel ends the wait with
// Cancelled; the rollout continues. Fails as ClusterWatch::WaitFor does.
Future<RolloutResult> WaitForRollout(const Context& context, Rollout rollout);

// A part that fails leaves the later ones empty.
struct DeploymentResult {
  RolloutResult rollout = {};
  absl::Status copies = {};
  std::vector<std::string> notices = {};  // Of the copies.
  std::vector<model::RouteState> routes = {};
  absl::Status configs = {};  // Of the templates.

  // OK if all parts have succeeded, or else the first failure.
  absl::Status Verdict() const;
};

// Waits for the rollout, then for the copies of the volumes, and then for the routes.
Future<DeploymentResult> WaitForDeployment(const Context& context, Rollout rollout,
                                           OnStep on_step = {});

}  // namespace keelson::control
