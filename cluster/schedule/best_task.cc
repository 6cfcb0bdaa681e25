#include "cluster/schedule/best_task.h"

namespace keelson::schedule {
namespace {

enum class Progress { kFailed, kUnreported, kStarting, kDone };

Progress ProgressOf(const AppTask& task) {
  if (task.status == nullptr) return Progress::kUnreported;
  if (task.ready() || task.complete()) return Progress::kDone;
  return task.status->phase == model::Phase::kFailed ? Progress::kFailed : Progress::kStarting;
}

// Two containers are equally good after a lost host has returned. Clients keep the older one if
// its successor is less than a minute old, and have switched to the successor after that.
bool IsBetter(const SlotTask& one, const SlotTask& other, model::Millis now, Decision* decision) {
  constexpr model::Millis kSwitchover = 60000;
  if (one.held != other.held) return one.held;
  const auto awaited = [](const SlotTask& task) { return task.stays && !task.live; };
  if (awaited(one) != awaited(other)) return awaited(other);
  if (ProgressOf(one) != ProgressOf(other)) return ProgressOf(one) > ProgressOf(other);
  const bool younger = one.id->allocation.revision() > other.id->allocation.revision();
  const model::Millis switchover = (younger ? one : other).allocation->since + kSwitchover;
  if (now < switchover) decision->RunAgainAt(switchover);
  return younger == (now >= switchover);
}

}  // namespace

const SlotTask* BestTaskOf(const ServiceSlots& service, const Slot& slot,
                           const std::optional<std::string>& required, model::Millis now,
                           Decision* decision) {
  const SlotTask* best = nullptr;
  for (const SlotTask& task : slot.tasks) {
    // A completed container does not run again on another host.
    const bool is_to_stop = service.stopped && task.live;
    if (!task.current || (!task.stays && !task.complete() && !is_to_stop)) continue;
    if (required && required != task.id->host) continue;
    if (best == nullptr || IsBetter(task, *best, now, decision)) best = &task;
  }
  return best;
}

const SlotTask* PredecessorIn(const Slot& slot) {
  const SlotTask* youngest = nullptr;
  for (const SlotTask& task : slot.tasks) {
    if (task.current || task.abandoned || !task.live || !task.stays || !task.ready()) continue;
    if (youngest == nullptr || task.id->allocation.revision() > youngest->id->allocation.revision())
      youngest = &task;
  }
  return youngest;
}

}  // namespace keelson::schedule
