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
  }
  return event;
}

}  // namespace keelson::model
