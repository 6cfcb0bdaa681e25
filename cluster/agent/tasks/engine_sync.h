// Whether the container engine is up, and the resyncs that read its containers into the tasks.
#pragma once

#include <functional>
#include <vector>

#include "cluster/agent/agent_log.h"
#include "cluster/agent/tasks/task_table.h"

namespace keelson::agent {

// Loop thread only. It lives as long as the loop runs anything.
class EngineSync {
 public:
  using Id = model::AllocationId;
  using EndStrays = std::function<client::Future<std::vector<Id>>()>;

  struct Events {
    std::function<void()> synced = {};   // a resync has succeeded
    EndStrays end_stray_processes = {};  // It may be null.
    AgentLog log = {};
  };

  // `tasks` outlives it.
  EngineSync(client::EventLoop loop, TaskTable& tasks, Events events);

  // With live-restore, containers outlive the engine.
  void SetLiveRestore(bool live_restore) { live_restore_ = live_restore; }

  // Reads all containers from the engine, unless a resync is in progress.
  void Resync();
  // The stream of events has ended with this status, or could not be opened.
  void OnEventsEnded(const absl::Status& status);
  // A request has got no response. The engine is down until a resync succeeds.
  void OnLost(const absl::Status& error);
  // A stray process may have appeared after the last search, so the next resync searches again.
  void OnStartFailed() { may_have_strays_ = true; }
  // The kernel has no process of the task's container. Returns whether that has changed the task.
  bool EndDoubtIfEngineEnded(Task& task) const;

  bool is_up() const { return state_ == State::kUp; }
  bool has_synced() const { return state_ != State::kNeverSynced; }
  // The last request without a response, or OK if a resync has succeeded since.
  const absl::Status& error() const { return error_; }
  client::EventLoop::Instant last_resync() const { return last_resync_; }

 private:
  enum class State { kNeverSynced, kUp, kDown };

  Background RunResync();
  client::Future<Done> RefreshAfterStrays();

  const client::EventLoop loop_;
  TaskTable& tasks_;
  const Events events_;
  State state_ = State::kNeverSynced;
  absl::Status error_;
  bool live_restore_ = false;
  bool resyncing_ = false;
  bool lost_during_resync_ = false;
  bool may_have_strays_ = true;
  client::EventLoop::Instant last_resync_;
  Scope scope_;
};

}  // namespace keelson::agent
