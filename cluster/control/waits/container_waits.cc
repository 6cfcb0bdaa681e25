#include "cluster/control/waits/container_waits.h"

#include <map>
#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/waits/cluster_watch.h"
#include "cluster/control/waits/task_reporter.h"
#include "cluster/model/host_health.h"

namespace keelson::control {
namespace {

bool HasWorkingEngine(const model::ClusterView& view, const std::string& host) {
  return view.IsLive(host) &&
         absl::c_none_of(model::OwnProblemsOf(view.hosts().at(host)), [](const auto& problem) {
           return problem.kind == model::HostProblem::Kind::kEngine;
         });
}

bool LacksRequestedContainer(const model::Task& task) {
  return task.allocation && task.allocation->create_stopped &&
         (!task.status || task.status->container.empty());
}

bool CannotCreate(const model::Task& task) {
  return task.status && (task.status->failing() || task.status->refused());
}

absl::StatusOr<ServiceNames> UncreatedServices(const model::ClusterView& view, const AppId& app,
                                               const ServiceNames& services) {
  std::map<std::string, int64_t> counts;
  for (const auto* const entry : view.TasksOf(app)) {
    const model::Task& task = entry->second;
    if (!task.allocation || !services.contains(task.allocation->service())) continue;
    if (LacksRequestedContainer(task) && CannotCreate(task)) {
      return Refused(absl::FailedPreconditionError(absl::StrCat(
          task.allocation->service(), " on ", entry->first.host, ": ", task.status->message)));
    }
    if (task.status && !task.status->container.empty()) ++counts[task.allocation->service()];
  }
  ServiceNames uncreated;
  const auto& scale = view.apps().at(app).desired->scale;
  for (const auto& [name, spec] : DesiredRelease(view, app)->application.services) {
    const int64_t replicas = scale.contains(name) ? scale.at(name) : ReplicasOf(*spec);
    if (services.contains(name) && !spec->schedule && counts[name] < replicas)
      uncreated.insert(name);
  }
  return uncreated;
}

}  // namespace

Future<Done> WaitForReplacedContainers(const Context& context, AppId app, ServiceNames services) {
  const auto gone = [&](const model::ClusterView& view) {
    return ReachedIf(absl::c_none_of(view.TasksOf(app), [&](const auto* entry) {
      const model::Task& task = entry->second;
      return !task.allocation && services.contains(task.slot()->service.name) &&
             HasWorkingEngine(view, entry->first.host) && !(task.status && task.status->orphan);
    }));
  };
  ClusterWatch watch(context, app);
  KEELSON_AWAIT_OK(watch.WaitFor(gone));
  co_return Done();
}

bool IsCreatingContainers(const model::ClusterView& view, const AppId& app) {
  return absl::c_any_of(view.TasksOf(app), [&view](const auto* entry) {
    return LacksRequestedContainer(entry->second) && !CannotCreate(entry->second) &&
           HasWorkingEngine(view, entry->first.host);
  });
}

Future<ServiceNames> WaitUntilCreated(const Context& context, Rollout rollout,
                                      ServiceNames services) {
  const AppId& app = rollout.app;
  TaskReporter reporter(context, app);
  const auto created = [&](const model::ClusterView& view) -> absl::StatusOr<GoalState> {
    if (DesiredRelease(view, app) == nullptr) return NoSuchApplication(app);
    if (!HasBegun(view, rollout)) return UnderWay();
    reporter.Report(view);
    const auto is_awaited = [&](const model::Waiting& one) {
      return services.contains(one.service) && view.apps().at(app).desired->IsStopped(one.service);
    };
    return ReachedIf(!IsCreatingContainers(view, app) &&
                     absl::c_none_of(FindRolloutStatus(view, app)->waiting, is_awaited));
  };
  ClusterWatch watch(context, app);
  KEELSON_AWAIT_OK(watch.WaitFor(created));
  co_return UncreatedServices(watch.view(), app, services);
}

}  // namespace keelson::control
