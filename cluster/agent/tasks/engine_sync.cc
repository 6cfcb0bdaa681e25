#include "cluster/agent/tasks/engine_sync.h"

#include <utility>

namespace keelson::agent {
namespace {

// Call it once the container has no stray process. Returns whether the task has changed.
bool EndDoubt(Task& task) {
  if (task.observed.last_start != LastStart::kInDoubt || task.progress == Task::Progress::kActing)
    return false;
  task.observed.last_start = LastStart::kLost;
  return true;
}

}  // namespace

EngineSync::EngineSync(client::EventLoop loop, TaskTable& tasks, Events events)
    : loop_(std::move(loop)),
      tasks_(tasks),
      events_(std::move(events)),
      last_resync_(loop_.Now()) {}

void EngineSync::Resync() {
  if (!std::exchange(resyncing_, true)) scope_.Spawn(RunResync());
}

// systemd keeps the requests for an engine that restarts until the next one is ready. The end of
// the stream may therefore be the only sign of a restart.
void EngineSync::OnEventsEnded(const absl::Status& status) {
  if (status.ok()) {
    OnLost(absl::UnavailableError("the container engine has ended its stream of events"));
  } else if (!engine::IsEngineError(status)) {
    OnLost(status);
  }
  Resync();
}

void EngineSync::OnLost(const absl::Status& error) {
  error_ = error;
  may_have_strays_ = lost_during_resync_ = true;
  if (absl::IsUnavailable(error)) {
    for (const Id& id : tasks_.Ids()) tasks_.Find(id)->engine_has_ended = true;
  }
  if (!is_up()) return;
  state_ = State::kDown;
  events_.log.Warn("lost the container engine", error);
  // An engine without live-restore stops its containers when it stops.
  if (live_restore_) return;
  for (const Id& id : tasks_.Ids()) {
    Observed& observed = tasks_.Find(id)->observed;
    if (observed.container && observed.container->is_active()) observed.interrupted = true;
  }
}

// An engine that merely hangs may still carry out the start.
bool EngineSync::EndDoubtIfEngineEnded(Task& task) const {
  return absl::IsUnavailable(error_) && EndDoubt(task);
}

// The search comes first, so that no container is reported as stopped while its program runs. It
// is repeated if the engine is lost in the meantime, because a start may have been in progress.
client::Future<Done> EngineSync::RefreshAfterStrays() {
  do {
    lost_during_resync_ = false;
    if (std::exchange(may_have_strays_, false) && events_.end_stray_processes) {
      KEELSON_AWAIT_VALUE(affected, events_.end_stray_processes());
      for (const Id& id : affected) tasks_.FindOrAdd(id).observed.last_start = LastStart::kLost;
    }
    KEELSON_AWAIT_OK(tasks_.RefreshAll());
  } while (lost_during_resync_);
  co_return Done();
}

Background EngineSync::RunResync() {
  KEELSON_AWAIT_RESULT(refreshed, RefreshAfterStrays());
  resyncing_ = false;
  if (!refreshed.ok()) {
    OnLost(refreshed.status());
    co_return;
  }
  if (state_ == State::kDown) {
    for (const Id& id : tasks_.Ids()) {
      // A later exit of a container that has outlived the outage is its own.
      Observed& observed = tasks_.Find(id)->observed;
      if (observed.container && observed.container->is_active() && !observed.failure)
        observed.interrupted = false;
    }
  }
  state_ = State::kUp;
  error_ = absl::OkStatus();
  last_resync_ = loop_.Now();
  for (const Id& id : tasks_.Ids()) {
    Task& task = *tasks_.Find(id);
    task.name_not_restored = false;
    if (!may_have_strays_) EndDoubt(task);
  }
  events_.synced();
}

}  // namespace keelson::agent
