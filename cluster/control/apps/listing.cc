#include "cluster/control/apps/listing.h"

#include <set>
#include <utility>

#include "base/await.h"
#include "base/check.h"
#include "cluster/control/application_store.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/volumes/backups.h"

namespace keelson::control {
namespace {

std::optional<model::RolloutStatus> StatusUnlessOrphaned(const model::ClusterView& view,
                                                         const AppId& app) {
  const auto found = view.apps().find(app);
  if (found == view.apps().end()) return std::nullopt;
  return found->second.status.value_or(model::RolloutStatus());
}

TaskSummary SummarizeTask(const model::ClusterView& view, const model::TaskId& id,
                          const model::Task& task) {
  KEELSON_CHECK(task.slot() != nullptr, "a slot ties a task to its application");
  TaskSummary summary{
      .id = id, .slot = *task.slot(), .host_is_live = view.IsLive(id.host), .status = task.status};
  if (task.allocation) summary.spec = task.allocation->spec;
  if (task.allocation) summary.problem = model::ProblemOf(view, *task.allocation);
  return summary;
}

}  // namespace

Future<std::vector<ApplicationSummary>> ListApplications(const Context& context) {
  ClusterReader reader(context);
  KEELSON_AWAIT_VALUE(view, reader.Read());
  std::set<AppId> apps;
  for (const auto& [app, records] : view.apps()) apps.insert(app);
  for (const auto& [app, names] : view.tasks_by_app()) apps.insert(app);
  std::erase_if(apps, [&reader](const AppId& app) { return reader.IsHidden(app); });
  std::map<AppId, status::Problems> problems;
  for (const status::Problem& problem : status::ProblemsOf(view, context.now())) {
    if (problem.app) problems[*problem.app].push_back(problem);
  }
  std::vector<ApplicationSummary> summaries;
  for (const AppId& app : apps) {
    ApplicationSummary summary{.app = app,
                               .status = StatusUnlessOrphaned(view, app),
                               .health = status::HealthOf(view, app),
                               .backups = CoverageOf(view, app),
                               .problems = std::move(problems[app])};
    for (const auto* const entry : view.TasksOf(app)) {
      const auto& [id, task] = *entry;
      if (!task.allocation) continue;
      ++summary.tasks;
      if (model::IsServing(view, id, task)) ++summary.ready_tasks;
    }
    if (summary.status || summary.tasks > 0) summaries.push_back(std::move(summary));
  }
  co_return std::move(summaries);
}

Future<TaskList> ListTasks(const Context& context, AppId app) {
  KEELSON_AWAIT_VALUE(view, ReadCluster(context, app));
  TaskList list{.status = StatusUnlessOrphaned(view, app),
                .lost_data = BackupsOfLostData(view, app)};
  for (const auto* const entry : view.TasksOf(app)) {
    list.tasks.push_back(SummarizeTask(view, entry->first, entry->second));
  }
  if (!list.status && list.tasks.empty()) co_return NoSuchApplication(app);
  co_return std::move(list);
}

}  // namespace keelson::control
