#include "cluster/control/apps/explain.h"

#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/schedule/data_placement.h"

namespace keelson::control {
namespace {

Explanation Explain(const model::ClusterView& view, const AppId& app, const std::string& service,
                    const model::Release& release) {
  Explanation explanation;
  for (const auto* const entry : view.TasksOf(app)) {
    const auto& [id, task] = *entry;
    if (!task.allocation || task.allocation->service() != service) continue;
    explanation.placed.push_back({.slot = task.allocation->slot.number,
                                  .host = id.host,
                                  .since = task.allocation->since,
                                  .reason = task.allocation->reason,
                                  .message = task.status ? task.status->message : "",
                                  .problem = model::ProblemOf(view, *task.allocation)});
  }
  if (const model::RolloutStatus* const status = FindRolloutStatus(view, app)) {
    for (const model::Waiting& waiting : status->waiting) {
      if (waiting.service == service) explanation.waiting.push_back(waiting);
    }
  }
  const schedule::Placement placement(view);
  const schedule::ReleasePlan plan = schedule::MakePlan(release);
  const std::map<std::string, int64_t> no_requests;
  const schedule::DataPlacement data(app, view, placement.volumes(), plan, no_requests);
  const int64_t slot = explanation.waiting.empty() ? 1 : explanation.waiting.front().slot;
  for (const auto& [host, objection] :
       placement.Explain(app, data.Tied(plan.services.at(service), slot))) {
    explanation.hosts.push_back({.host = host});
    if (!objection.empty()) explanation.hosts.back().objection = objection;
  }
  return explanation;
}

}  // namespace

Future<Explanation> ExplainService(const Context& context, ServiceId service) {
  KEELSON_AWAIT_VALUE(view, ReadCluster(context, service.app));
  if (const model::Release* const release = DesiredRelease(view, service.app)) {
    const bool has_service = release->application.services.contains(service.name);
    if (has_service) co_return Explain(view, service.app, service.name, *release);
  }
  const std::string& app = service.app.str();
  co_return Refused(
      absl::NotFoundError(absl::StrCat("there is no service ", service.name, " in ", app,
                                       "; `kvctl ps -p ", app, "` lists its services")));
}

}  // namespace keelson::control
