#include "cluster/model/event.h"

namespace keelson::model {

std::optional<Event> EventOf(const ClusterView& view, const RecordKey& key) {
  if (key.kind == RecordKind::kHostLive) return HostEvent{key.host, view.IsLive(key.host)};
  if (key.kind == RecordKind::kTaskStatus) {
    TaskEvent event{.task = key.task()};
    const auto found = view.tasks().find(event.task);
    if (found != view.tasks().end() && found->second.status) {
      const TaskStatus& status = *found->second.status;
      event.observed = {status.slot, status.phase, status.ready(), status.message};
    }
    return event;
  }
  if (key.kind != RecordKind::kRolloutStatus) return std::nullopt;
  RolloutEvent event{.app = key.app};
  const auto found = view.apps().find(key.app);
  if (found != view.apps().end() && found->second.status) {
    const RolloutStatus& status = *found->second.status;
    event.progress = {status.release, status.step, status.message};
    if (status.step == RolloutStatus::Step::kFailed)
      event.progress->failed_attempt = status.attempt;
    event.progress->degraded = status.is_degraded();
  }
  return event;
}

bool Repeats(const Event& before, const Event& after) {
  const auto* const first = std::get_if<RolloutEvent>(&before);
  const auto* const second = std::get_if<RolloutEvent>(&after);
  if (first == nullptr || second == nullptr || !first->progress || !second->progress ||
      !first->progress->failed_attempt)
    return before == after;
  // An attempt fails once, although its message follows each restart of a container.
  return first->progress->release == second->progress->release &&
         first->progress->failed_attempt == second->progress->failed_attempt;
}

}  // namespace keelson::model
