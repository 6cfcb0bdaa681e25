// Reads one application, and changes its desired state atomically.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "cluster/control/context.h"
#include "cluster/model/app_records.h"

namespace keelson::control {

struct StoredApplication {
  AppId app = {};
  std::optional<model::DesiredState> desired = {};  // absent if the application is not deployed
  int64_t desired_revision = 0;                     // the mod revision of `desired`
  model::RolloutStatus status = {};
  std::map<int64_t, model::Release> releases = {};

  // Returns the release that the application should run, or null if there is none.
  const model::Release* DesiredRelease() const;
  // The same, unless that release was rolled back: then returns the restored one.
  const model::Release* ActiveRelease() const;
};

// Identifies the rollout that a change of the desired state started; see WaitForRollout.
struct Rollout {
  AppId app = {};
  int64_t release = 0;
  int64_t attempt = 0;
  int64_t revision = 0;                               // at which the change was stored
  std::optional<model::DesiredState> requested = {};  // as the change has left it
  std::set<std::string> services = {};                // that the user has asked for; empty for all
  std::optional<model::Millis> deadline = {};         // at which the caller cancels its wait
};

// The read is linearizable, and fails after three seconds without a quorum. DataLoss if a
// record cannot be read.
Future<StoredApplication> ReadApplication(const Context& context, AppId app);

using DesiredStateEdit =
    std::function<void(model::DesiredState& desired, const StoredApplication&)>;

// Applies `edit` to the desired state. NotFound if the application is not deployed; Aborted if
// another client changed it between the read and the write. After a rollback, the restored release
// becomes the desired one, so that the change does not deploy the failed release again. `edit`
// gets a desired state to which RecoverRenewals has been applied.
Future<Rollout> EditDesiredState(const Context& context, AppId app, DesiredStateEdit edit);

// Makes `spec` the desired release and applies `edit`, in one transaction. If `spec` equals the
// desired release, no release is added and a new attempt begins. A release keeps its first
// `commit`. Aborted as above.
Future<Rollout> StoreRelease(const Context& context, AppId app, model::ApplicationSpec spec,
                             DesiredStateEdit edit,
                             std::optional<std::string> commit = std::nullopt);

absl::Status NoSuchApplication(const AppId& app);

}  // namespace keelson::control
