#include "cluster/control/explain.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/schedule/placement.h"

namespace keelson::control {
namespace {

Explanation Explain(const model::ClusterView& view, const AppId& app, const std::string& service,
                    const model::Shared<model::ServiceSpec>& spec) {
  Explanation explanation;
  for (const auto* const entry : view.TasksOf(app)) {
    const auto& [id, task] = *entry;
    if (!task.allocation || task.allocation->service() != service) continue;
    explanation.placed.push_back({.slot = task.allocation->slot.number,
                                  .host = id.host,
                                  .since = task.allocation->since,
                                  .reason = task.allocation->reason,
                                  .message = task.status ? task.status->message : ""});
  }
  if (const model::RolloutStatus* const status = FindRolloutStatus(view, app)) {
    for (const model::Waiting& waiting : status->waiting) {
      if (waiting.service == service) explanation.waiting.push_back(waiting);
    }
  }
  const schedule::Placement placement(view);
  for (const auto& [host, objection] : placement.Explain(app, schedule::ServiceOf(service, spec))) {
    explanation.hosts.push_back({.host = host});
    if (!objection.empty()) explanation.hosts.back().objection = objection;
  }
  return explanation;
}

}  // namespace

Future<Explanation> ExplainService(const Context& context, ServiceId service) {
  KEELSON_AWAIT_VALUE(view, ReadCluster(context, service.app));
  if (const model::Release* const release = DesiredRelease(view, service.app)) {
    const auto& services = release->application.services;
    const auto found = services.find(service.name);
    if (found != services.end()) co_return Explain(view, service.app, service.name, found->second);
  }
  const std::string& app = service.app.str();
  co_return Refused(
      absl::NotFoundError(absl::StrCat("there is no service ", service.name, " in ", app,
                                       "; `kvctl ps -p ", app, "` lists its services")));
}

}  // namespace keelson::control
