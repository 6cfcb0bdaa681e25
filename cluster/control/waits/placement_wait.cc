#include "cluster/control/waits/placement_wait.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/schedule/eligible.h"

namespace keelson::control {
namespace {

// Whether a lost host may return, or a container of the application is starting or stopping.
bool MayGainHost(const model::ClusterView& view, const AppId& app) {
  const auto is_changing = [](const auto* entry) {
    const model::Task& task = entry->second;
    if (!task.allocation || !task.status) return true;
    return !task.allocation->stopped && !task.status->ready() && !task.status->failing() &&
           task.status->phase != model::Phase::kComplete;
  };
  return absl::c_any_of(view.hosts(), [](const auto& host) { return !host.second.live; }) ||
         absl::c_any_of(view.TasksOf(app), is_changing);
}

}  // namespace

std::optional<std::string> PlacementWait::Check(const model::ClusterView& view,
                                                const Rollout& rollout, model::Millis now) {
  constexpr model::Millis kLongestStall = 60'000;
  const model::Millis since = std::exchange(stalled_since_, std::nullopt).value_or(now);
  const model::RolloutStatus* const status = FindRolloutStatus(view, rollout.app);
  if (status == nullptr || status->release != rollout.release ||
      status->attempt < rollout.attempt || status->step != model::RolloutStatus::Step::kRolling)
    return std::nullopt;
  const model::ApplicationSpec* const application = view.apps().at(rollout.app).application();
  if (application == nullptr) return std::nullopt;
  for (const model::Waiting& one : status->waiting) {
    const auto spec = application->services.find(one.service);
    if (!one.unplaced || spec == application->services.end()) continue;
    if (!stalled_since_ && !MayGainHost(view, rollout.app)) stalled_since_ = since;
    if (now - stalled_since_.value_or(now) < kLongestStall &&
        !schedule::SuitsNoHost(view, schedule::ServiceOf(one.service, spec->second)))
      continue;
    return absl::StrCat(one.service, " fits on no host: ", one.reason,
                        "; change the compose file, or provide a host, on which the rollout then "
                        "continues");
  }
  return std::nullopt;
}

}  // namespace keelson::control
