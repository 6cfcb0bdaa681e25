#include "cluster/schedule/jobs.h"

#include <set>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "cluster/model/app_limits.h"

namespace keelson::schedule {

JobsResult ReconcileJobs(const model::AppView& view, const std::vector<AppTask>& tasks,
                         const ReleasePlan& release, Admission& admission, Placer& placer) {
  JobsResult result;
  if (view.jobs.empty()) return result;
  std::set<std::string_view> placed;
  for (const AppTask& task : tasks) {
    const auto job = view.jobs.find(task.allocation->service());
    if (job == view.jobs.end()) continue;
    placed.insert(job->first);
    if (job->second.auto_remove && task.status != nullptr && !task.status->running &&
        (task.complete() || task.status->phase == model::Phase::kFailed))
      result.decision.actions.push_back(
          {DeleteJob{task.allocation->slot.service}, Cause::kRetention});
  }
  for (const auto& [name, job] : view.jobs) {
    if (placed.contains(name)) continue;
    if (std::ssize(result.waiting) >= model::AppLimits().waiting_jobs) {
      result.waiting.push_back({name, 1, "too many other jobs of the application are waiting"});
      break;
    }
    const std::optional<std::string> refusal = release.services.contains(name)
                                                   ? "a job cannot have the name of a service"
                                                   : admission.Admit(name, job);
    if (refusal) {
      result.waiting.push_back({name, 1, *refusal});
      continue;
    }
    const ServicePlan plan{ServiceOf(name, job.spec), job.networks, job.volumes};
    const Slot slot{.number = 1};
    if (const auto hold = placer.HoldOn(plan, slot)) {
      result.waiting.push_back({name, slot.number, *hold});
      continue;
    }
    Placer::Choice choice = placer.Choose(plan, slot, {}, placer.shared_host());
    choice.create_host_paths = CreatesHostPaths(*job.spec);  // A job is placed only once.
    if (choice.host) {
      result.decision.actions.push_back(
          {placer.Place(plan, {.document = model::kJobHash}, slot, choice), Cause::kJobSubmitted});
    }
    result.waiting.push_back(
        {name, slot.number,
         choice.host ? absl::StrCat("starting on ", *choice.host) : choice.reason});
  }
  return result;
}

}  // namespace keelson::schedule
