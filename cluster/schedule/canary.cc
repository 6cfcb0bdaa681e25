#include "cluster/schedule/canary.h"

#include "absl/strings/str_cat.h"
#include "cluster/model/ingress_records.h"
#include "cluster/schedule/best_task.h"
#include "cluster/schedule/update_policy.h"

namespace keelson::schedule {

std::optional<CanaryHold> CanaryHoldOf(const model::AppId& app, const ServiceSlots& service,
                                       const model::ClusterView& cluster,
                                       const model::RolloutStatus& rollout) {
  using State = model::Canary::State;
  const std::optional<model::CanarySpec>& spec = service.service().spec->canary;
  const bool is_new = IsUnderWay(rollout) &&
                      rollout.step != model::RolloutStatus::Step::kRollingBack &&
                      rollout.good != rollout.release;
  if (!spec || !is_new || service.stopped) return std::nullopt;
  CanaryHold hold{absl::StrCat("the canary gets ", spec->share, " % of the requests for ",
                               absl::FormatDuration(spec->duration))};
  bool has_former = false;
  for (const Slot& slot : service.slots) {
    has_former |= PredecessorIn(slot) != nullptr;
    for (const SlotTask& task : slot.tasks)
      hold.placed |= task.current && task.stays && !task.refused();
  }
  if (!has_former) return std::nullopt;
  if (service.stop_first) {
    return CanaryHold{
        "x-canary needs old and new containers side by side, but the image has a volume; "
        "set `update_config.order: start-first`, or remove x-canary",
        true, true};
  }
  const auto* const canary = cluster.records().Find<model::Canary>(
      {model::ServiceId{app, service.service().name}.ToString()});
  if (canary == nullptr || canary->release != rollout.release || canary->attempt != rollout.attempt)
    return hold;
  if (canary->state == State::kPassed) return std::nullopt;
  return canary->state == State::kFailed ? CanaryHold{canary->message, true, true} : hold;
}

}  // namespace keelson::schedule
