// The desired and the observed state of each container of this host. The table reads the observed
// state from the engine and reports status changes; it never changes a container.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cluster/agent/background.h"
#include "cluster/agent/network/host_subnet.h"
#include "cluster/agent/tasks/decide.h"
#include "cluster/agent/tasks/exit_history.h"
#include "cluster/drivers/engine/link.h"

namespace keelson::agent {

// A container counts as stable once it has run this long.
inline constexpr absl::Duration kStableAfter = absl::Seconds(10);

struct Task {
  enum class Progress {
    kIdle,
    kActing,      // an action is in progress, and the task must not be erased
    kBackingOff,  // no action may begin until a timer ends
  };

  std::optional<model::Allocation> desired = {};
  Observed observed = {};
  std::optional<model::TaskStatus> reported = {};
  Progress progress = Progress::kIdle;
  bool probing = false;
  bool starting = false;           // the present action is about to start the container
  bool engine_has_ended = false;   // since the present action began
  bool removing = false;           // the engine is removing the container
  bool renaming = false;           // another task is renaming the container
  bool name_not_restored = false;  // RestoreName has failed since the last resync
  bool rebooted = false;           // it ran when the machine went down
  bool adopted_volumes = false;    // the ledger has seen the container
  bool image_has_data = false;     // a creation without the store has ended for that reason
  bool was_ready = false;          // when the previous agent ended; spares the first probe
  bool was_paused = false;         // and no health check has ended since
  ExitHistory history = {};        // of a container that the agent restarts; the engine keeps none
  client::EventLoop::Instant started_at = {};  // when the agent saw its last start
  // The `started_at` of its network's owner when the agent last started the container.
  std::optional<std::string> joined_start = {};
  Scope timers;
};

// Loop thread only. It lives as long as the loop runs anything.
class TaskTable {
 public:
  using Id = model::AllocationId;

  using OnExit = std::function<void(const Id& id, const ExitHistory& history)>;

  struct Events {
    // The task has changed, or one of its timers has ended. The task may no longer exist.
    std::function<void(const Id& id)> changed = {};
    // The status to publish has changed. There is no status once the task is erased.
    std::function<void(const Id& id, const std::optional<model::TaskStatus>& status)> report = {};
    std::function<int64_t()> now = {};  // milliseconds since 1970
    OnExit exited = {};                 // optional: the history has changed
  };

  // `link` outlives it.
  TaskTable(client::EventLoop loop, engine::Link& link, Events events);

  Task& FindOrAdd(const Id& id) { return tasks_[id]; }
  Task* Find(const Id& id);
  // REQUIRES: the task is acting.
  Task& Acting(const Id& id);
  void Erase(const Id& id);
  const std::map<Id, Task>& tasks() const { return tasks_; }
  std::vector<Id> Ids() const;

  void SetSubnet(const HostSubnet& subnet) { subnet_ = subnet; }
  // REQUIRES: SetSubnet has been called.
  const HostSubnet& subnet() const;
  std::set<std::string> UsedAddresses() const;

  enum class IfDamaged { kIgnore, kRemove };
  // Inspects one container, or all of Keelson's. Fails only if the engine gives no response or, for
  // RefreshAll, no list. RefreshAll removes the stopped containers that a power loss has damaged.
  client::Future<Done> Refresh(std::string container, IfDamaged if_damaged = IfDamaged::kIgnore);
  client::Future<Done> RefreshAll();

  // Records the code with which a container has exited. The engine may have restarted it since.
  void NoteExit(const std::string& container, int64_t exit_code);

  // Counts an exit that happened while no agent ran. REQUIRES: the task is desired, and has a
  // container that this agent has not acted on.
  void CountUnseenExit(const Id& id);

  // Reports the task's status if it differs from the last report.
  void Report(const Id& id);
  // REQUIRES: the task is acting.
  void SetActivity(const Id& id, std::string activity);
  // Blocks actions for `delay`. REQUIRES: the task is idle.
  void BackOff(const Id& id, absl::Duration delay);

 private:
  void Record(const Id& id, const engine::Container& container);
  int64_t SteadyMillis();
  void CountExit(const Id& id, Task& task);
  void NoteHealth(const Id& id, Task& task, const std::optional<engine::Container>& before);
  Background EndRestartDelay(Id id, absl::Duration delay);
  void Forget(const std::string& container);
  Background EndBackOff(Id id, absl::Duration delay);
  Background MarkStable(Id id);

  const client::EventLoop loop_;
  engine::Link& link_;
  const Events events_;
  std::optional<HostSubnet> subnet_;
  std::optional<std::pair<int64_t, client::EventLoop::Instant>>
      epoch_;  // one moment on both clocks
  std::map<Id, Task> tasks_;
};

}  // namespace keelson::agent
