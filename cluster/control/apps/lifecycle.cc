#include "cluster/control/apps/lifecycle.h"

#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "cluster/control/apps/known_services.h"
#include "cluster/control/apps/service_changes.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/deploy/service_selection.h"

namespace keelson::control {
namespace {

// Begins a new attempt, so that the scheduler reports whether this change succeeds.
Future<Rollout> BeginAttempt(const Context& context, AppId app, DesiredStateEdit edit) {
  return EditDesiredState(
      context, std::move(app),
      [edit = std::move(edit)](model::DesiredState& desired, const StoredApplication& stored) {
        ++desired.attempt;
        edit(desired, stored);
      });
}

absl::Status CheckRestored(const model::ClusterView& view, const AppId& app,
                           const std::vector<std::string>& services) {
  const model::Release* const restored = RestoredRelease(view, app);
  for (const std::string& name : services) {
    if (restored == nullptr || restored->application.services.contains(name)) continue;
    return Refused(absl::NotFoundError(absl::StrCat(app.str(), " was rolled back to release ",
                                                    restored->number, ", which has no service ",
                                                    name, "; `kvctl up` deploys it")));
  }
  return absl::OkStatus();
}

Future<Rollout> ChangeServices(const Context& context, AppId app, std::vector<std::string> services,
                               DesiredStateEdit edit) {
  if (!services.empty()) {
    KEELSON_AWAIT_VALUE(view, ReadCluster(context, app));
    if (absl::Status known = CheckServicesExist(view, app, services); !known.ok()) co_return known;
    if (absl::Status kept = CheckRestored(view, app, services); !kept.ok()) co_return kept;
  }
  KEELSON_AWAIT_RESULT(rollout, BeginAttempt(context, app, std::move(edit)));
  if (rollout.ok()) rollout->services = {services.begin(), services.end()};
  co_return rollout;
}

void SetNamedOrAllStopped(const StoredApplication& stored, const std::vector<std::string>& services,
                          bool stopped, model::DesiredState* desired) {
  const model::Release* const release = stored.DesiredRelease();
  if (services.empty() || release == nullptr) {
    desired->stopped = stopped;
    desired->stopped_services.clear();
  } else {
    SetStopped(release->application, {services.begin(), services.end()}, stopped, desired);
  }
}

}  // namespace

Future<Rollout> Scale(const Context& context, AppId app, Replicas replicas) {
  std::vector<std::string> services;
  for (const auto& [service, count] : replicas) services.push_back(service);
  auto edit = [replicas = std::move(replicas)](model::DesiredState& desired,
                                               const StoredApplication&) {
    for (const auto& [service, count] : replicas) desired.scale[service] = count;
  };
  return ChangeServices(context, std::move(app), std::move(services), std::move(edit));
}

Future<Rollout> StopServices(const Context& context, AppId app, std::vector<std::string> services,
                             std::optional<int64_t> timeout) {
  auto edit = [services, timeout](model::DesiredState& desired, const StoredApplication& stored) {
    SetNamedOrAllStopped(stored, services, true, &desired);
    desired.stop_timeout = timeout;
  };
  return ChangeServices(context, std::move(app), std::move(services), std::move(edit));
}

Future<Rollout> StartServices(const Context& context, AppId app,
                              std::vector<std::string> services) {
  auto edit = [services](model::DesiredState& desired, const StoredApplication& stored) {
    SetNamedOrAllStopped(stored, services, false, &desired);
  };
  return ChangeServices(context, std::move(app), std::move(services), std::move(edit));
}

Future<Rollout> RestartServices(const Context& context, AppId app,
                                std::vector<std::string> services) {
  auto edit = [services](model::DesiredState& desired, const StoredApplication& stored) {
    std::set<std::string> recreated(services.begin(), services.end());
    if (const model::Release* const release = stored.DesiredRelease()) {
      recreated = NamedOrAll(release->application, services);
      AddRestartedDependents(release->application, release, &recreated);
    }
    for (const std::string& service : recreated) ++desired.renewed[service];
  };
  return ChangeServices(context, std::move(app), std::move(services), std::move(edit));
}

Future<Rollout> PauseRollout(const Context& context, AppId app) {
  return BeginAttempt(
      context, std::move(app),
      [](model::DesiredState& desired, const StoredApplication&) { desired.paused = true; });
}

Future<Rollout> ResumeRollout(const Context& context, AppId app) {
  return BeginAttempt(
      context, std::move(app),
      [](model::DesiredState& desired, const StoredApplication&) { desired.paused = false; });
}

}  // namespace keelson::control
