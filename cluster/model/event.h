// An event: what one change of a record means to a user. event_records.h has the stored form.
#pragma once

#include <optional>
#include <string>
#include <variant>

#include "cluster/model/cluster_view.h"

namespace keelson::model {

struct HostEvent {
  std::string host = {};
  bool live = false;
  friend bool operator==(const HostEvent&, const HostEvent&) = default;
};

struct TaskEvent {
  struct Observed {
    std::optional<SlotId> slot = {};
    Phase phase = Phase::kPreparing;
    bool ready = false;
    std::string message = {};
    friend bool operator==(const Observed&, const Observed&) = default;
  };
  TaskId task = {};
  std::optional<Observed> observed = {};  // Absent if the container was removed.
  friend bool operator==(const TaskEvent&, const TaskEvent&) = default;
};

struct RolloutEvent {
  struct Progress {
    int64_t release = 0;
    RolloutStatus::Step step = RolloutStatus::Step::kRolling;
    std::string message = {};
    std::optional<int64_t> failed_attempt = {};  // Set if the step is kFailed.
    bool degraded = false;                       // See RolloutStatus::is_degraded.
    friend bool operator==(const Progress&, const Progress&) = default;
  };
  AppId app = {};
  std::optional<Progress> progress = {};  // Absent if the application was removed.
  friend bool operator==(const RolloutEvent&, const RolloutEvent&) = default;
};

using Event = std::variant<HostEvent, TaskEvent, RolloutEvent>;

// The event for `key`, after `view` has applied its change. Other kinds of records have none.
std::optional<Event> EventOf(const ClusterView& view, const RecordKey& key);

// Whether `after` adds nothing to `before`, the previous event of the same key.
bool Repeats(const Event& before, const Event& after);

}  // namespace keelson::model
