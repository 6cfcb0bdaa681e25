#include "cluster/control/lifecycle.h"

#include <set>
#include <utility>

#include "base/await.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/known_services.h"
#include "cluster/control/recreation.h"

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

Future<Rollout> ChangeServices(const Context& context, AppId app, std::vector<std::string> services,
                               DesiredStateEdit edit) {
  if (!services.empty()) {
    KEELSON_AWAIT_VALUE(view, ReadCluster(context, app));
    if (absl::Status known = CheckServicesExist(view, app, services); !known.ok()) co_return known;
  }
  KEELSON_AWAIT_RESULT(rollout, BeginAttempt(context, app, std::move(edit)));
  co_return rollout;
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

Future<Rollout> StopServices(const Context& context, AppId app, std::vector<std::string> services) {
  auto edit = [services](model::DesiredState& desired, const StoredApplication&) {
    if (services.empty()) desired.stopped = true;
    for (const auto& service : services) desired.stopped_services.push_back(service);
  };
  return ChangeServices(context, std::move(app), std::move(services), std::move(edit));
}

Future<Rollout> StartServices(const Context& context, AppId app,
                              std::vector<std::string> services) {
  auto edit = [services](model::DesiredState& desired, const StoredApplication&) {
    desired.stopped = false;
    if (services.empty()) desired.stopped_services.clear();
    for (const auto& service : services) std::erase(desired.stopped_services, service);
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
