#include "cluster/agent/tasks/task_table.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "cluster/drivers/engine/container_api.h"
#include "cluster/drivers/engine/image_api.h"

namespace keelson::agent {
namespace {

using engine::Container;

// The engine does not know that a backup has frozen the container, and counts the checks that the
// runtime refuses to start.
bool FailsOnlyForAPause(const Container& before, const Container& now) {
  return before.health == Container::Health::kHealthy && before.started_at == now.started_at &&
         now.health == Container::Health::kUnhealthy && now.run == Container::Run::kRunning &&
         absl::StrContains(now.last_check, "OCI runtime exec failed") &&
         absl::StrContains(now.last_check, "paused");
}

// If Docker is killed while it restarts a container, the next one can neither start, stop nor
// remove it. Docker's longest delay is one minute.
bool IsStuckInRestart(const Container& container, int64_t now) {
  absl::Time finished;
  return container.run == Container::Run::kRestarting &&
         absl::ParseTime(absl::RFC3339_full, container.finished_at, &finished, nullptr) &&
         absl::FromUnixMillis(now) - finished > absl::Minutes(2);
}

// The ports that the engine forwards from the gateway address: see ContainerOptions.
std::map<model::PortId, int64_t> ForwardedPorts(const Container& container,
                                                const HostSubnet& subnet) {
  std::map<model::PortId, int64_t> ports;
  for (const Container::Binding& binding : container.bindings) {
    const auto port = model::PortId::Parse(binding.port);
    if (port && binding.address == subnet.Gateway()) ports[*port] = binding.host_port;
  }
  return ports;
}

// An older agent did not give the engine the gateway as the container's name server.
bool HasOutdatedResolver(const Container& container, const HostSubnet& subnet) {
  return container.networks.contains(kOverlayNetwork) &&
         container.nameservers != std::vector<std::string>{subnet.Gateway()};
}

model::RestartPolicySpec AgentsPolicyOf(const model::ServiceSpec& spec) {
  if (HasTimedRestarts(spec)) return *spec.deploy.restart_policy;
  return {.max_attempts = RestartOf(spec).max_retries};
}

// Doubles with each exit, as Docker's own delay does.
absl::Duration RestartDelay(const Task& task) {
  constexpr int64_t kMaxDoublings = 7;
  const int64_t doublings = task.observed.stable ? 0 : std::min(task.history.exits, kMaxDoublings);
  return absl::Milliseconds(100) * (int64_t{1} << doublings);
}

}  // namespace

TaskTable::TaskTable(client::EventLoop loop, engine::Link& link, Events events)
    : loop_(std::move(loop)), link_(link), events_(std::move(events)) {}

Task* TaskTable::Find(const Id& id) {
  const auto found = tasks_.find(id);
  return found != tasks_.end() ? &found->second : nullptr;
}

Task& TaskTable::Acting(const Id& id) {
  Task* const task = Find(id);
  KEELSON_CHECK(task != nullptr && task->progress == Task::Progress::kActing,
                "a task exists and is marked while its action runs");
  return *task;
}

void TaskTable::Erase(const Id& id) {
  const Task* const task = Find(id);
  KEELSON_CHECK(task != nullptr && task->progress != Task::Progress::kActing,
                "a task outlives its action");
  KEELSON_CHECK(!task->desired && !task->observed.container, "only an empty task is erased");
  tasks_.erase(id);
  events_.report(id, std::nullopt);
}

std::vector<TaskTable::Id> TaskTable::Ids() const {
  std::vector<Id> ids;
  ids.reserve(tasks_.size());
  for (const auto& [id, task] : tasks_) ids.push_back(id);
  return ids;
}

const HostSubnet& TaskTable::subnet() const {
  KEELSON_CHECK(subnet_.has_value(), "a host has its subnet before it creates containers");
  return *subnet_;
}

std::set<std::string> TaskTable::UsedAddresses() const {
  std::set<std::string> addresses;
  for (const auto& [id, task] : tasks_) {
    if (task.observed.container) addresses.insert(task.observed.container->address);
  }
  return addresses;
}

client::Future<Done> TaskTable::Refresh(std::string container, IfDamaged if_damaged) {
  KEELSON_AWAIT_RESULT(inspected, link_.Run(engine::InspectContainer(container)));
  if (inspected.ok()) {
    const auto id = Id::Parse(inspected->Label(engine::kAllocationLabel));
    if (id) Record(*id, *inspected);
  } else if (absl::IsNotFound(inspected.status())) {
    Forget(container);
  } else if (engine::IsDamagedLayer(inspected.status()) && if_damaged == IfDamaged::kRemove) {
    KEELSON_AWAIT_RESULT(removed,
                         link_.Run(engine::RemoveContainer(container, engine::IfRunning::kFail)));
    if (removed.ok()) Forget(container);
  } else if (!engine::IsEngineError(inspected.status())) {
    co_return inspected.status();
  }
  co_return Done();
}

client::Future<Done> TaskTable::RefreshAll() {
  KEELSON_AWAIT_VALUE(listed, link_.Run(engine::ListContainers(engine::kAllocationLabel)));
  std::set<std::string> refreshed;
  for (const engine::ContainerSummary& container : listed) {
    refreshed.insert(container.id);
    KEELSON_AWAIT_OK(Refresh(container.id, IfDamaged::kRemove));
  }
  // A container that the list lacks was either removed or created after the list was made.
  std::set<std::string> unlisted;
  for (const auto& [id, task] : tasks_) {
    const std::optional<Container>& known = task.observed.container;
    if (known && !refreshed.contains(known->id)) unlisted.insert(known->id);
  }
  for (const std::string& container : unlisted) KEELSON_AWAIT_OK(Refresh(container));
  co_return Done();
}

void TaskTable::Record(const Id& id, const Container& container) {
  Task& task = tasks_[id];
  Observed& observed = task.observed;
  const std::optional<Container> before = std::exchange(observed.container, container);
  observed.ended_unseen = false;
  observed.restart_is_stuck = IsStuckInRestart(container, events_.now());
  if (before && FailsOnlyForAPause(*before, container)) observed.container->health = before->health;
  // A short run can begin and end between two inspections.
  const bool has_exited = before && container.run == Container::Run::kExited;
  const bool ran_unseen = has_exited && before->started_at != container.started_at;
  if (ran_unseen) observed.interrupted = observed.stable = false;
  if (!container.Label(engine::kRestartLabel).empty()) {
    const bool exited = ran_unseen || (has_exited && before->run == Container::Run::kRunning);
    const bool by_itself =
        task.progress != Task::Progress::kActing || task.starting || observed.unhealthy;
    if (exited && by_itself && !observed.interrupted) CountExit(id, task);
    observed.container->restarts = task.history.exits;
  }
  if (container.run == Container::Run::kExited || container.run == Container::Run::kRestarting) {
    observed.last_exit_code = container.exit_code;
  }
  const bool started = container.run == Container::Run::kRunning &&
                       (!before || before->started_at != container.started_at);
  // The container that could not be created has returned, for example with the engine's disk. No
  // further action would end that failure.
  if (started && !before && observed.failure && !observed.failure->timed_out &&
      task.progress != Task::Progress::kActing) {
    observed.failure.reset();
    observed.failures = 0;
    task.progress = Task::Progress::kIdle;
  }
  if (started) {
    observed.probe_passed = task.was_ready && container.health == Container::Health::kNone;
    // This container may have restarted while no agent ran, so a probe must confirm its readiness.
    task.was_ready = task.was_ready && !before && container.health == Container::Health::kStarting;
    observed.probe_timed_out = false;
    observed.stable = false;
    observed.interrupted = false;
    task.started_at = loop_.Now();
    task.timers.Spawn(MarkStable(id));
  }
  NoteHealth(id, task, before);
  events_.changed(id);
}

// A container that was paused stays "unhealthy" until its next check, which is no failure.
void TaskTable::NoteHealth(const Id& id, Task& task, const std::optional<Container>& before) {
  const Container& now = *task.observed.container;
  if (!task.desired || task.desired->is_job() || !FollowsSwarm(*task.desired->spec)) return;
  if (now.run != Container::Run::kRunning && now.run != Container::Run::kCreated) return;
  const bool is_same_run = before && before->started_at == now.started_at;
  task.was_paused = is_same_run && before->health == now.health &&
                    before->last_check == now.last_check &&
                    (before->run == Container::Run::kPaused || task.was_paused);
  const bool fails = now.run == Container::Run::kRunning && !task.was_paused &&
                     now.health == Container::Health::kUnhealthy;
  // A check that passes while the container is being stopped comes too late.
  task.observed.unhealthy = fails || (is_same_run && task.observed.unhealthy);
  if (std::exchange(task.history.unhealthy, task.observed.unhealthy) != task.observed.unhealthy &&
      events_.exited)
    events_.exited(id, task.history);
}

// A step of the wall clock must not move exits into or out of a window.
int64_t TaskTable::SteadyMillis() {
  if (!epoch_) epoch_ = {events_.now(), loop_.Now()};
  return epoch_->first + absl::ToInt64Milliseconds(loop_.Now() - epoch_->second);
}

void TaskTable::CountExit(const Id& id, Task& task) {
  ExitHistory& history = task.history;
  ++history.exits;
  history.last_start = task.observed.container->started_at;
  if (!task.desired) return;
  const model::RestartPolicySpec policy = AgentsPolicyOf(*task.desired->spec);
  if (policy.max_attempts > 0) {
    const int64_t now = SteadyMillis();
    const int64_t window = absl::ToInt64Milliseconds(policy.window);
    history.attempts.push_back(now);
    std::erase_if(history.attempts, [&](int64_t at) { return window > 0 && now - at > window; });
    history.out_of_attempts = std::ssize(history.attempts) > policy.max_attempts;
    task.observed.out_of_attempts = history.out_of_attempts;
  }
  if (events_.exited) events_.exited(id, history);
  task.observed.awaits_restart = true;
  task.timers.Spawn(EndRestartDelay(id, std::max(policy.delay, RestartDelay(task))));
}

void TaskTable::CountUnseenExit(const Id& id) {
  Task& task = tasks_.at(id);
  Container& container = *task.observed.container;
  if (container.run != Container::Run::kExited || container.Label(engine::kRestartLabel).empty())
    return;
  if (task.desired->stopped || task.observed.interrupted ||
      container.started_at == task.history.last_start ||
      AgentsPolicyOf(*task.desired->spec).max_attempts == 0)
    return;
  CountExit(id, task);
  container.restarts = task.history.exits;
}

Background TaskTable::EndRestartDelay(Id id, absl::Duration delay) {
  KEELSON_AWAIT(loop_.Sleep(delay));
  tasks_.at(id).observed.awaits_restart = false;
  events_.changed(id);
}

void TaskTable::NoteExit(const std::string& container, int64_t exit_code) {
  for (auto& [id, task] : tasks_) {
    const std::optional<Container>& known = task.observed.container;
    if (known && known->id == container) task.observed.last_exit_code = exit_code;
  }
}

void TaskTable::Forget(const std::string& container) {
  const auto found = std::find_if(tasks_.begin(), tasks_.end(), [&container](const auto& entry) {
    const std::optional<Container>& known = entry.second.observed.container;
    return known && known->id == container;
  });
  if (found == tasks_.end()) return;
  found->second.observed.container.reset();
  events_.changed(Id(found->first));
}

Background TaskTable::MarkStable(Id id) {
  Task& task = tasks_.at(id);
  const client::EventLoop::Instant started_at = task.started_at;
  KEELSON_AWAIT(loop_.Sleep(kStableAfter));
  if (task.started_at != started_at) co_return;
  task.observed.stable = true;
  events_.changed(id);
}

void TaskTable::BackOff(const Id& id, absl::Duration delay) {
  Task& task = tasks_.at(id);
  KEELSON_CHECK(task.progress == Task::Progress::kIdle, "only an idle task backs off");
  task.progress = Task::Progress::kBackingOff;
  task.timers.Spawn(EndBackOff(id, delay));
}

Background TaskTable::EndBackOff(Id id, absl::Duration delay) {
  KEELSON_AWAIT(loop_.Sleep(delay));
  if (tasks_.at(id).progress != Task::Progress::kBackingOff) co_return;
  tasks_.at(id).progress = Task::Progress::kIdle;
  events_.changed(id);
}

void TaskTable::Report(const Id& id) {
  Task& task = tasks_.at(id);
  model::TaskStatus status = StatusOf(task.desired, task.observed);
  if (task.observed.container && subnet_) {
    status.host_ports = ForwardedPorts(*task.observed.container, *subnet_);
    status.outdated_resolver = HasOutdatedResolver(*task.observed.container, *subnet_);
  }
  const std::optional<model::TaskStatus>& last = task.reported;
  const bool same_phase = last && last->phase == status.phase && last->ready() == status.ready();
  status.since = same_phase ? last->since : events_.now();
  if (last == status) return;
  task.reported = status;
  events_.report(id, status);
}

void TaskTable::SetActivity(const Id& id, std::string activity) {
  Acting(id).observed.activity = std::move(activity);
  Report(id);
}

}  // namespace keelson::agent
