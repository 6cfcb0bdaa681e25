// The reconciler of this host's containers. Each task runs at most one action (decide.h) at a time.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/agent/agent_log.h"
#include "cluster/agent/files/log_keeper.h"
#include "cluster/agent/tasks/engine_sync.h"
#include "cluster/agent/tasks/local_state.h"
#include "cluster/agent/tasks/start_steps.h"
#include "cluster/agent/tasks/stop_steps.h"
#include "cluster/agent/tasks/task_table.h"
#include "cluster/drivers/engine/workers.h"

namespace keelson::agent {

// Loop thread only. It lives as long as the loop runs anything.
class Containers {
 public:
  using Id = model::AllocationId;

  struct Parts {  // the references outlive it
    client::EventLoop loop;
    engine::Link& link;
    engine::Workers& workers;
    Files& files;
    Volumes& volumes;
    LogKeeper& logs;
  };
  struct Events {
    // A status has changed. There is no status once the container is gone.
    std::function<void(const Id& id, const std::optional<model::TaskStatus>& status)> report = {};
    Drain drain = {};
    StartSteps::Services start = {};
    std::function<int64_t()> now = {};  // milliseconds since 1970
    AgentLog log = {};
    TaskTable::OnExit exited = {};
    // EndStrayProcesses. It may be null.
    EngineSync::EndStrays end_stray_processes = {};
  };

  Containers(const Parts& parts, Events events);

  // Call it before SetDesired.
  void SetSubnet(const HostSubnet& subnet) { tasks_.SetSubnet(subnet); }
  void SetEngine(const engine::SystemInfo& system);

  enum class Source {
    kStore,
    kLocalState,  // may be out of date: it is enough to start a container, but not to stop one
  };
  // Sets all allocations of this host. No container is changed before the first call, and the
  // containers of `unreadable` never are.
  void SetDesired(const Allocations& desired, Source source, AllocationIds unreadable = {});

  // These containers ran when the machine went down. They start again if they are still desired.
  void MarkInterrupted(const AllocationIds& ids);
  // These containers were ready when the previous agent ended. Call it before the first Resync.
  void MarkReady(const AllocationIds& ids);
  // These containers may have started under the previous agent. Call it before SetDesired.
  void MarkStarted(AllocationIds ids) { started_before_ = std::move(ids); }
  // These containers had exited for good, with these codes. Call it before SetDesired.
  void MarkFinished(std::map<Id, int64_t> exit_codes) { finished_before_ = std::move(exit_codes); }
  // The exits that previous agents have counted. Call it before the first Resync.
  void RestoreExits(const std::map<Id, ExitHistory>& histories);

  // Stops a container as if its allocation said so, until Release. Calls `overruled`, and ends the
  // hold, as soon as the store no longer wants the container to run.
  void Hold(const Id& id, std::function<void()> overruled);
  void Release(const Id& id);
  // The previous agent ended while it held this container. Call it before the first Resync.
  void MarkHeldBefore(const Id& id) { tasks_.FindOrAdd(id).observed.interrupted = true; }

  // Reads all containers from the engine, unless a resync is in progress.
  void Resync() { sync_.Resync(); }
  // The stream of events has ended with this status, or could not be opened.
  void OnEventsEnded(const absl::Status& status) { sync_.OnEventsEnded(status); }
  // The engine has reported a change of this container.
  void OnEngineEvent(const std::string& container, std::optional<int64_t> exit_code = {});
  // A request has got no response. No action begins until a resync succeeds.
  void OnEngineLost(const absl::Status& error) { sync_.OnLost(error); }

  // While the engine is down: the kernel has no process of the task's container.
  void MarkEnded(const Id& id);
  // The same, and the task is to be erased if it is not desired. The next resync finds it again.
  void GiveUp(const Id& id);

  // Tasks that `usage` lacks keep their usage.
  void SetUsage(const std::map<Id, Usage>& usage);

  // Adds a problem that does not stop the container to its status, or removes it.
  void SetWarning(const Id& id, const std::optional<std::string>& warning);
  // The container is not ready while it awaits the first check of a template.
  void SetAwaitsCheck(const Id& id, bool awaits);

  // For containers that Keelson did not start. REQUIRES: SetSubnet has been called.
  absl::StatusOr<std::string> ReserveAddress() {
    return addresses().Reserve(tasks_.subnet(), tasks_.UsedAddresses());
  }
  AddressPool& addresses() { return start_.addresses(); }

  std::optional<engine::Container> Find(const Id& id) const;
  bool engine_is_up() const { return sync_.is_up(); }
  // The last request without a response, or OK if a resync has succeeded since.
  const absl::Status& engine_error() const { return sync_.error(); }
  // Whether a resync has ever succeeded. Until then the observed state is incomplete.
  bool has_synced() const { return sync_.has_synced(); }
  client::EventLoop::Instant last_resync() const { return sync_.last_resync(); }

 private:
  void Reconcile(const Id& id);
  void ReconcileAll();
  void OnTaskChanged(const Id& id);
  Background Act(Id id, Action action);
  client::Future<Done> Begin(const Id& id, Action action);
  client::Future<Done> KeepLogAndRemove(Id id);
  client::Future<Done> Interrupt(Id id);
  client::Future<Done> StopUnhealthy(Id id);
  void RecordFailure(const Id& id, Action action, const absl::Status& error);
  Background ProbeOnce(Id id, Task& task);
  Background StopIfDataIsGone(model::Allocation allocation, engine::Container container);
  void OnSynced();
  Background Inspect(std::string container);
  void RemoveUnusedNetworks();

  const Parts parts_;
  const Events events_;
  TaskTable tasks_;
  LocalNetworks networks_;
  StartSteps start_;
  EngineSync sync_;
  std::optional<Source> source_;  // of the desired state, once there is one
  AllocationIds unreadable_;
  std::map<Id, std::function<void()>> held_;
  std::map<Id, int64_t> finished_before_;  // until their tasks are desired
  AllocationIds started_before_;           // likewise
  bool rebooted_ = false;
  Scope scope_;
};

}  // namespace keelson::agent
