#include "cluster/schedule/forecast.h"

#include <set>
#include <utility>

#include "base/check.h"
#include "cluster/schedule/planner.h"

namespace keelson::schedule {
namespace {

// Services whose completion others wait for. The forecast assumes that they complete.
std::set<model::ServiceId> CompletingServices(const model::ClusterView& view) {
  std::set<model::ServiceId> services;
  for (const auto& [id, app] : view.apps()) {
    for (const auto& [number, release] : app.releases) {
      for (const auto& [service, spec] : release.application.services) {
        if (RunsToCompletion(*spec)) services.insert({id, service});
        for (const auto& [name, dependency] : spec->depends_on) {
          if (dependency.condition == model::Dependency::Condition::kCompleted) {
            services.insert({id, name});
          }
        }
      }
    }
  }
  return services;
}

// Returns whether any agent had something to do.
bool PlayAgents(const std::set<model::ServiceId>& completing, model::ClusterView* view) {
  std::vector<Write> reports;
  for (const auto& [id, task] : view->tasks()) {
    if (!view->IsLive(id.host) || task.allocation.has_value() == task.status.has_value()) continue;
    Write& report = reports.emplace_back(Write{TaskStatusKey(id)});
    if (!task.allocation) continue;
    const bool completes = completing.contains(task.allocation->slot.service);
    report.value = ToJson(
        model::TaskStatus{.slot = task.allocation->slot,
                          .phase = completes ? model::Phase::kComplete : model::Phase::kRunning,
                          .running = !completes,
                          .health = completes ? model::Health::kNotReady : model::Health::kReady,
                          .container = "coming"});
  }
  for (const Write& report : reports) {
    const absl::Status status =
        view->Apply(report.key, report.value ? &*report.value : nullptr, view->revision() + 1);
    KEELSON_CHECK(status.ok(), "a written task status can be read");
  }
  return !reports.empty();
}

}  // namespace

model::ClusterView Forecast(model::ClusterView view, model::Millis now) {
  constexpr int kMaxSteps = 1000;
  const std::set<model::ServiceId> completing = CompletingServices(view);
  Planner planner(view);
  for (int step = 0; step < kMaxSteps; ++step) {
    Decision decision = planner.Decide(now);
    for (Action& action : decision.actions) {
      ApplyAction(std::move(action), view.revision() + 1, &view);
    }
    if (!PlayAgents(completing, &view) && decision.actions.empty()) break;
  }
  return view;
}

}  // namespace keelson::schedule
