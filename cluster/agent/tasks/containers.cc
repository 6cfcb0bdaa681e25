#include "cluster/agent/tasks/containers.h"

#include <algorithm>
#include <utility>

#include "cluster/agent/mutants.h"
#include "cluster/agent/tasks/container_names.h"
#include "cluster/agent/tasks/hooks.h"
#include "cluster/agent/tasks/owner_containers.h"
#include "cluster/agent/tasks/probe.h"
#include "cluster/drivers/engine/container_api.h"

namespace keelson::agent {
namespace {

bool HasFailed(const Task& task) {
  if (!task.reported) return false;
  return task.reported->failing() || task.reported->phase == model::Phase::kFailed ||
         (task.reported->restarts > 0 && !(task.observed.stable && task.reported->running));
}

// Whether the action would do harm if the local state is out of date. The agent itself may have
// removed a missing container without being able to save that, and its data may be elsewhere now.
bool NeedsStore(const Task& task, Action action) {
  if (action == Action::kStop || !task.desired) return true;
  if (task.observed.shared_network == SharedNetwork::kOwnerReplaced) return true;
  return action == Action::kCreate &&
         (task.image_has_data || HasDataToLose(*task.desired, model::DataOf(*task.desired)));
}

bool HasTimedOut(const Task& task) {
  return task.desired && task.observed.failure && task.observed.failure->timed_out;
}

// `kvctl cp` and `volumes_from` need the mounts of a stopped container too. The gate of a running
// one has no link after a downgrade.
void OpenGateUnlessStarting(const Task& task, const StartGates& gates) {
  const model::Allocation& allocation = *task.desired;
  if (Decide(task.desired, task.observed) != Action::kStart &&
      NeedsGate(allocation, DataOf(allocation, *task.observed.container)))
    gates.Open(allocation.id);
}

// A start that timed out has skipped its hooks.
client::Future<Done> ConcludeAction(engine::Link& link, TaskTable& tasks,
                                    model::Allocation allocation) {
  const Observed& observed = tasks.Acting(allocation.id).observed;
  if (observed.failure->timed_out == Action::kStart && observed.container &&
      observed.container->run == engine::Container::Run::kRunning) {
    KEELSON_AWAIT_OK(RunPostStart(link, tasks, allocation));
  }
  co_return Done();
}

}  // namespace

Containers::Containers(const Parts& parts, Events events)
    : parts_(parts),
      events_(std::move(events)),
      tasks_(parts.loop, parts.link,
             {.changed = [this](const Id& id) { OnTaskChanged(id); },
              .report = events_.report,
              .now = events_.now,
              .exited = events_.exited}),
      networks_(parts.loop, parts.link),
      start_({parts.loop, parts.link, tasks_, parts.files, parts.volumes, networks_},
             events_.start),
      sync_(parts.loop, tasks_,
            {.synced = [this] { OnSynced(); },
             .end_stray_processes = events_.end_stray_processes,
             .log = events_.log}) {}

void Containers::SetEngine(const engine::SystemInfo& system) {
  sync_.SetLiveRestore(system.live_restore);
  start_.SetEngine(system);
}

void Containers::MarkInterrupted(const AllocationIds& ids) {
  rebooted_ = true;
  for (const Id& id : ids) {
    Task& task = tasks_.FindOrAdd(id);
    task.observed.interrupted = task.rebooted = true;
  }
}

void Containers::MarkReady(const AllocationIds& ids) {
  for (const Id& id : ids) tasks_.FindOrAdd(id).was_ready = true;
}

void Containers::RestoreExits(const std::map<Id, ExitHistory>& histories) {
  for (const auto& [id, history] : histories) {
    Task& task = tasks_.FindOrAdd(id);
    task.history = history;
    task.observed.out_of_attempts = history.out_of_attempts;
    task.observed.unhealthy = history.unhealthy;
  }
}

void Containers::SetDesired(const Allocations& desired, Source source, AllocationIds unreadable) {
  source_ = source;
  unreadable_ = std::move(unreadable);
  std::erase_if(held_, [&desired](const auto& hold) {
    const bool is_overruled = !desired.contains(hold.first) || desired.at(hold.first).stopped;
    if (is_overruled) hold.second();
    return is_overruled;
  });
  for (const auto& [id, allocation] : desired) {
    KEELSON_CHECK(id == allocation.id, "allocations are listed by their own ids");
    Task& task = tasks_.FindOrAdd(id);
    if (const auto finished = finished_before_.extract(id)) {
      task.observed.final_exit_code = finished.mapped();
    }
    if (started_before_.erase(id) > 0) {
      // A reboot ends the containers of services, which must then run again.
      task.observed.may_have_run =
          allocation.is_job() || (!rebooted_ && MayRunOnlyOnce(*allocation.spec));
      // A power loss may have come between the start of a program and the engine's record of it.
      if (rebooted_) task.observed.last_start = LastStart::kLost;
    }
    task.desired = allocation;
    task.desired->stopped |= held_.contains(id);
  }
  for (const Id& id : tasks_.Ids()) {
    Task& task = *tasks_.Find(id);
    if (desired.contains(id) || !task.desired) continue;
    task.observed.removed_as_failed = HasFailed(task);
    task.desired.reset();
    // A move or a replacement must not wait for the delay after a failed start.
    if (task.progress == Task::Progress::kBackingOff) task.progress = Task::Progress::kIdle;
  }
  ReconcileAll();
}

void Containers::Hold(const Id& id, std::function<void()> overruled) {
  Task* const task = tasks_.Find(id);
  if (task == nullptr || !task->desired || task->desired->stopped) return overruled();
  held_[id] = std::move(overruled);
  task->desired->stopped = true;
  Reconcile(id);
}

void Containers::Release(const Id& id) {
  if (held_.erase(id) == 0) return;
  tasks_.Find(id)->desired->stopped = false;
  Reconcile(id);
}

void Containers::SetWarning(const Id& id, const std::optional<std::string>& warning) {
  if (!tasks_.tasks().contains(id)) return;
  if (std::exchange(tasks_.FindOrAdd(id).observed.warning, warning) != warning) tasks_.Report(id);
}

void Containers::SetAwaitsCheck(const Id& id, bool awaits) {
  Task* const task = tasks_.Find(id);
  if (task != nullptr && std::exchange(task->observed.awaits_check, awaits) != awaits)
    tasks_.Report(id);
}

void Containers::SetUsage(const std::map<Id, Usage>& usage) {
  for (const auto& [id, measured] : usage) {
    Task* const task = tasks_.Find(id);
    if (task != nullptr && std::exchange(task->observed.usage, measured) != measured) Reconcile(id);
  }
}

std::optional<engine::Container> Containers::Find(const Id& id) const {
  const auto found = tasks_.tasks().find(id);
  return found != tasks_.tasks().end() ? found->second.observed.container : std::nullopt;
}

void Containers::OnEngineEvent(const std::string& container, std::optional<int64_t> exit_code) {
  if (exit_code) tasks_.NoteExit(container, *exit_code);
  scope_.Spawn(Inspect(container));
}

void Containers::ReconcileAll() {
  for (const Id& id : tasks_.Ids()) Reconcile(id);
}

// The change may affect the containers that share the task's network.
void Containers::OnTaskChanged(const Id& id) {
  Reconcile(id);
  std::vector<Id> affected;
  for (const auto& [other, task] : tasks_.tasks()) {
    if (SharedNetworkOf(task, tasks_) != task.observed.shared_network) affected.push_back(other);
  }
  for (const Id& other : affected) Reconcile(other);
}

void Containers::Reconcile(const Id& id) {
  Task* const task = tasks_.Find(id);
  if (task == nullptr || !has_synced() || unreadable_.contains(id)) return;
  if (!task->desired && !task->observed.container && task->progress != Task::Progress::kActing) {
    tasks_.Erase(id);
    for (const Id& other : tasks_.Ids()) {
      const Task* const remaining = tasks_.Find(other);
      if (remaining != nullptr && ShouldRestoreName(*remaining, tasks_)) Reconcile(other);
    }
    return RemoveUnusedNetworks();
  }
  if (task->desired && task->observed.container && !task->adopted_volumes) {
    task->adopted_volumes = true;
    tasks_.CountUnseenExit(id);
    parts_.volumes.Adopt(*task->desired, *task->observed.container);
    OpenGateUnlessStarting(*task, parts_.files.gates());
    if (task->rebooted) scope_.Spawn(StopIfDataIsGone(*task->desired, *task->observed.container));
  }
  task->observed.held = held_.contains(id);
  // A stop that has begun goes on even if it is withdrawn.
  if (task->desired && !task->desired->stopped && task->progress != Task::Progress::kActing)
    task->observed.draining = false;
  task->observed.shared_network = SharedNetworkOf(*task, tasks_);
  task->observed.interrupted |=
      !task->observed.final_exit_code && ExitedWithoutNetwork(*task, tasks_);
  UpdateFinalExit(task->desired, task->observed);
  // A container stays in service while a new agent repeats its check.
  if (task->was_ready && NeedsProbe(*task)) task->observed.probe_passed = true;
  // Only the store can say that a container is no longer desired.
  if (task->desired || source_ == Source::kStore) tasks_.Report(id);
  if (task->progress != Task::Progress::kIdle || !engine_is_up()) return;
  if (!source_ && !kMutantUnknownIsUnwanted) return;
  // A container that is stopped on request starts again when the request is withdrawn.
  if (task->desired && task->desired->stopped) task->observed.interrupted = true;
  Action action = Decide(task->desired, task->observed);
  // Without the store, a new container may not get its data.
  if (source_ == Source::kLocalState && ReplacesAfterExit(task->desired, task->observed))
    action = Action::kStart;
  if (action == Action::kRemove && task->renaming) return;
  if (action == Action::kNone && HasTimedOut(*task)) action = Action::kConclude;
  if (action == Action::kNone && ShouldRestoreName(*task, tasks_)) action = Action::kRestoreName;
  if (action == Action::kNone) {
    if (NeedsProbe(*task) && !task->probing) task->timers.Spawn(ProbeOnce(id, *task));
    return;
  }
  if (source_ != Source::kLocalState || !NeedsStore(*task, action)) scope_.Spawn(Act(id, action));
}

Background Containers::Act(Id id, Action action) {
  Task& task = *tasks_.Find(id);
  KEELSON_CHECK(task.progress == Task::Progress::kIdle, "a task runs one action at a time");
  task.progress = Task::Progress::kActing;
  task.engine_has_ended = false;
  KEELSON_AWAIT_RESULT(result, Begin(id, action));
  tasks_.Acting(id).progress = Task::Progress::kIdle;
  task.starting = false;
  task.observed.activity.reset();
  if (result.ok() || absl::IsCancelled(result.status())) {
    task.observed.failure.reset();
    task.observed.failures = 0;
  } else if (absl::IsUnavailable(result.status())) {
    OnEngineLost(result.status());
  } else {
    RecordFailure(id, action, result.status());
  }
  Reconcile(id);
}

client::Future<Done> Containers::Begin(const Id& id, Action action) {
  KEELSON_CHECK(action != Action::kNone, "there is an action to begin");
  if (action == Action::kCreate) {
    using IfData = StartSteps::IfImageHasData;
    return start_.Create(id, source_ == Source::kLocalState ? IfData::kSkip : IfData::kCreate);
  }
  if (action == Action::kStart) return start_.Start(id);
  if (action == Action::kInterrupt) return Interrupt(id);
  if (action == Action::kStopUnhealthy) return StopUnhealthy(id);
  if (action == Action::kRemove) return KeepLogAndRemove(id);
  if (action == Action::kRestoreName) return RestoreName(parts_.link, tasks_, id);
  if (action == Action::kConclude)
    return ConcludeAction(parts_.link, tasks_, *tasks_.Acting(id).desired);
  return StopContainer(parts_.link, tasks_, id, events_.drain, events_.log);
}

client::Future<Done> Containers::KeepLogAndRemove(Id id) {
  Task& task = tasks_.Acting(id);
  KEELSON_CHECK(task.observed.container && !task.renaming, "no removal overlaps with a rename");
  const bool has_exited = ReplacesAfterExit(task.desired, task.observed);
  const auto ending = task.observed.removed_as_failed || has_exited ? LogKeeper::Ending::kFailed
                                                                    : LogKeeper::Ending::kReplaced;
  task.removing = true;
  KEELSON_AWAIT(parts_.logs.Keep(*task.observed.container, ending));
  // The local state tells the next agent that the container is to be created again.
  if (has_exited || task.observed.shared_network == SharedNetwork::kOwnerReplaced)
    KEELSON_AWAIT(events_.start.save_desired_state());
  task.removing = false;
  KEELSON_AWAIT_RESULT(removed, RemoveContainer(parts_.link, tasks_, id));
  co_return removed;
}

client::Future<Done> Containers::Interrupt(Id id) {
  Task& task = tasks_.Acting(id);
  // The engine may have restarted this container together with the owner of its network.
  KEELSON_AWAIT_OK(tasks_.Refresh(task.observed.container->id));
  if (Decide(task.desired, task.observed) != Action::kInterrupt) co_return Done();
  events_.log.Info("restarting a container that has lost its shared network",
                   JsonObject().Text("container", id.str()));
  task.observed.interrupted = true;
  KEELSON_AWAIT_RESULT(stopped, StopContainer(parts_.link, tasks_, id, events_.drain, events_.log));
  co_return stopped;
}

client::Future<Done> Containers::StopUnhealthy(Id id) {
  events_.log.Info("stopping an unhealthy container", JsonObject().Text("container", id.str()));
  return StopContainer(parts_.link, tasks_, std::move(id), events_.drain, events_.log);
}

void Containers::RecordFailure(const Id& id, Action action, const absl::Status& error) {
  constexpr int kMaxDoublings = 6;
  Observed& observed = tasks_.Find(id)->observed;
  const bool refused = absl::IsFailedPrecondition(error);
  observed.failure = Failure{refused ? Failure::Kind::kRefused : Failure::Kind::kTransient,
                             std::string(error.message())};
  if (absl::IsDeadlineExceeded(error)) observed.failure->timed_out = action;
  if (action == Action::kStart) sync_.OnStartFailed();
  events_.log.Warn(
      action == Action::kCreate ? "can't create a container" : "can't change a container", error,
      JsonObject().Text("container", id.str()));
  const absl::Duration delay = absl::Seconds(1 << std::min(observed.failures++, kMaxDoublings));
  tasks_.BackOff(id, std::min(delay, absl::Minutes(1)));
}

// Runs in the task's own scope, so `task` is valid whenever the coroutine resumes.
Background Containers::ProbeOnce(Id id, Task& task) {
  task.probing = true;
  const std::string container = task.observed.container->id;
  const std::string started_at = task.observed.container->started_at;
  KEELSON_AWAIT_RESULT(passed, Probe(task, parts_.loop, parts_.link, parts_.workers));
  if (passed.value_or(false)) {
    // The event of an exit may be late, or lost.
    KEELSON_AWAIT_RESULT(refreshed, tasks_.Refresh(container));
    passed =
        refreshed.ok() && NeedsProbe(task) && task.observed.container->started_at == started_at;
  }
  task.observed.probe_passed = passed.value_or(false);
  if (std::exchange(task.was_ready, false)) tasks_.Report(id);
  if (!task.observed.probe_passed) {
    KEELSON_AWAIT(parts_.loop.Sleep(ProbeInterval(task, parts_.loop.Now() - task.started_at)));
    task.observed.probe_timed_out = parts_.loop.Now() - task.started_at >= kProbeTimeout;
  }
  task.probing = false;
  Reconcile(id);
}

// After a reboot the engine starts a container without a gate, even without its disk. Once
// stopped, such a container goes through the start steps, which report the cause.
Background Containers::StopIfDataIsGone(model::Allocation allocation, engine::Container container) {
  const Volumes::Data data = DataOf(allocation, container);
  KEELSON_AWAIT_RESULT(checked, parts_.volumes.Check(allocation, data, Volumes::Purpose::kStart));
  Task* const task = tasks_.Find(allocation.id);
  if (!absl::IsFailedPrecondition(checked.status()) || task == nullptr || !container.is_active())
    co_return;
  events_.log.Warn("stopping a container that the engine has started without its data",
                   checked.status(), JsonObject().Text("container", allocation.id.str()));
  task->observed.failure =
      Failure{Failure::Kind::kRefused, std::string(checked.status().message())};
  task->observed.interrupted = true;
  tasks_.Report(allocation.id);
  KEELSON_AWAIT(parts_.link.Run(engine::StopContainer(container.id)));
  KEELSON_AWAIT(tasks_.Refresh(container.id));
}

void Containers::OnSynced() {
  ReconcileAll();
  RemoveUnusedNetworks();
}

Background Containers::Inspect(std::string container) {
  KEELSON_AWAIT_RESULT(refreshed, tasks_.Refresh(std::move(container)));
  if (absl::IsUnavailable(refreshed.status())) OnEngineLost(refreshed.status());
}

void Containers::MarkEnded(const Id& id) {
  Task* const task = tasks_.Find(id);
  if (task == nullptr || !task->observed.container) return;
  if (sync_.EndDoubtIfEngineEnded(*task)) return Reconcile(id);
  if (!task->observed.container->is_active()) return;
  if (!std::exchange(task->observed.ended_unseen, true)) OnTaskChanged(id);
}

void Containers::GiveUp(const Id& id) {
  Task* const task = tasks_.Find(id);
  if (task == nullptr || task->desired || task->progress == Task::Progress::kActing) return;
  if (source_ != Source::kStore || unreadable_.contains(id)) return;
  task->observed.container.reset();
  Reconcile(id);
}

void Containers::RemoveUnusedNetworks() {
  // Until the desired state is known, any network may be needed.
  if (!source_) return;
  Detach(networks_.RemoveUnused([this](const std::string& network) {
    return std::any_of(tasks_.tasks().begin(), tasks_.tasks().end(), [&network](const auto& entry) {
      const Task& task = entry.second;
      const std::optional<engine::Container>& container = task.observed.container;
      if (container && container->networks.contains(network)) return true;
      return task.desired && AttachmentsOf(*task.desired).Contains(network);
    });
  }));
}

}  // namespace keelson::agent
