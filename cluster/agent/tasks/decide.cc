#include "cluster/agent/tasks/decide.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "cluster/agent/mutants.h"
#include "cluster/agent/tasks/probed_ports.h"
#include "cluster/agent/tasks/start_gates.h"

namespace keelson::agent {
namespace {

using engine::Container;
using model::Health;
using model::Phase;

constexpr char kNotResponding[] = "not responding yet";

// A container is failing after this many restarts or failed actions.
constexpr int64_t kFailingAfter = 3;
// A refusal may be brief: the previous owner of a host port may be about to exit.
constexpr int64_t kFailingAfterRefusals = 5;

// Whether the engine or the agent starts an exited container again.
bool Restarts(const Container& container, const Observed& observed) {
  if (observed.interrupted || NamesGate(container.error)) return true;
  const bool by_agent = !container.Label(engine::kRestartLabel).empty();
  if (observed.out_of_attempts) return false;
  if (by_agent && container.policy == "on-failure")
    return container.exit_code != 0 || observed.unhealthy;
  return container.policy == "always" || container.policy == "unless-stopped";
}

bool IsCreateOnly(const std::optional<model::Allocation>& desired) {
  return desired && desired->spec->create_only;
}

bool IsGoneOrGoing(const std::optional<Container>& container) {
  return !container || container->run == Container::Run::kRemoving ||
         container->run == Container::Run::kDead;
}

std::string ExitReason(const Container& container) {
  constexpr int64_t kMebibyte = 1 << 20;
  if (!container.error.empty()) return container.error;
  if (container.exit_code == kUnknownExitCode) {
    return "the container was removed before its exit was seen, so its outcome is unknown";
  }
  if (!container.out_of_memory) return absl::StrCat("exited with code ", container.exit_code);
  if (container.memory_limit <= 0) return "out of memory: the host has none left";
  return absl::StrCat("out of memory at ", container.memory_limit / kMebibyte, "M");
}

std::string CrashLoopReason(const Container& container, const Observed& observed) {
  std::string exits = absl::StrCat("exited ", container.restarts, " times");
  if (container.out_of_memory) return absl::StrCat(exits, ", last ", ExitReason(container));
  if (!observed.last_exit_code) return exits;
  return absl::StrCat(exits, ", last with code ", *observed.last_exit_code);
}

void DescribeFailure(const Failure& failure, int failures, model::TaskStatus& status) {
  status.message = failure.message;
  if (failure.kind == Failure::Kind::kRefused) {
    status.phase = Phase::kFailed;
    status.health =
        failures >= kFailingAfterRefusals ? Health::kRefusedRepeatedly : Health::kRefused;
  } else {
    status.phase = Phase::kPreparing;
    if (failures >= kFailingAfter) status.health = Health::kFailing;
  }
}

void DescribeRunning(const Container& container, const Observed& observed,
                     model::TaskStatus& status) {
  const bool checked = container.health != Container::Health::kNone;
  const bool crash_loop = container.restarts >= kFailingAfter && !observed.stable;
  status.phase = crash_loop || observed.activity ? Phase::kStarting : Phase::kRunning;
  if (container.run == Container::Run::kPaused) {
    // The engine also reports such a container as unhealthy, which is no failure of its program.
    status.message = "the container is paused; `kvctl unpause` resumes it";
  } else if (observed.shared_network != SharedNetwork::kIntact) {
    status.message = observed.shared_network == SharedNetwork::kOwnerDown
                         ? "waiting for the container whose network it shares"
                         : "no network: the container whose network it shares has restarted";
  } else if (container.health == Container::Health::kUnhealthy) {
    status.health = Health::kFailing;
    status.message =
        absl::StrCat("the health check fails: ",
                     container.last_check.empty() ? "it prints nothing" : container.last_check);
  } else if (crash_loop) {
    status.health = Health::kFailing;
    status.message = CrashLoopReason(container, observed);
  } else if (observed.activity) {
    status.message = *observed.activity;
  } else if (observed.draining) {
    status.health = Health::kNotReady;
  } else if (observed.awaits_check) {
    status.message = "waiting for the check of its configs";
  } else if (container.health == Container::Health::kHealthy || observed.probe_passed) {
    status.health = Health::kReady;
  } else {
    status.message = checked ? "waiting for the health check to pass" : kNotResponding;
  }
}

void DescribeProbe(const model::ServiceSpec& spec, const Observed& observed,
                   model::TaskStatus& status) {
  const ProbedPorts ports = PortsToProbe(spec);
  if (ports.numbers.empty()) return;
  if (!observed.probe_timed_out || !ports.required) {
    status.message = absl::StrCat("waiting for port ", ports.ToString(), " to accept connections");
    return;
  }
  status.health = Health::kFailing;
  status.message = absl::StrCat(
      "port ", ports.ToString(), " has accepted no connection for ",
      absl::FormatDuration(kProbeTimeout),
      "; make the program listen on 0.0.0.0, or add a `healthcheck` if it needs more time");
}

void DescribeExited(const Container& container, const Observed& observed,
                    model::TaskStatus& status) {
  const std::string reason =
      observed.unhealthy ? "stopped, because its health check failed" : ExitReason(container);
  if (Restarts(container, observed)) {
    status.phase = Phase::kStarting;
    if (!observed.awaits_restart) return;
    if (container.restarts > kFailingAfter) status.health = Health::kFailing;
    status.message = absl::StrCat(reason, ", restarting");
  } else if (container.exit_code == 0 && !observed.unhealthy) {
    status.phase = Phase::kComplete;
  } else {
    status.phase = Phase::kFailed;
    status.message = reason;
  }
}

void DescribeContainer(const Container& container, const Observed& observed, bool should_run,
                       model::TaskStatus& status) {
  switch (container.run) {
    case Container::Run::kRunning:
    case Container::Run::kPaused:
      DescribeRunning(container, observed, status);
      if (!should_run) status.phase = Phase::kStopping;
      break;
    case Container::Run::kRestarting:
      status.phase = Phase::kStarting;
      if (container.restarts >= kFailingAfter) status.health = Health::kFailing;
      status.message = absl::StrCat(ExitReason(container), ", restarting");
      break;
    case Container::Run::kExited:
    case Container::Run::kDead:
      status.phase = Phase::kStopped;
      if (should_run) DescribeExited(container, observed, status);
      break;
    case Container::Run::kCreated:
      status.phase = should_run ? Phase::kStarting : Phase::kStopped;
      status.message = observed.activity.value_or("");
      break;
    case Container::Run::kRemoving:
      status.phase = Phase::kStarting;
  }
}

std::optional<int64_t> FinalExitCodeOf(const Observed& observed) {
  if (observed.interrupted) return std::nullopt;
  if (IsGoneOrGoing(observed.container)) return observed.final_exit_code;
  const Container& container = *observed.container;
  if (container.run != Container::Run::kExited || Restarts(container, observed))
    return std::nullopt;
  return container.exit_code;
}

}  // namespace

bool MayRunOnlyOnce(const model::ServiceSpec& spec) {
  const model::Restart::Mode mode = RestartOf(spec).mode;
  return mode != model::Restart::Mode::kAlways && mode != model::Restart::Mode::kUnlessStopped;
}

void UpdateFinalExit(const std::optional<model::Allocation>& desired, Observed& observed) {
  const bool is_job = desired && desired->is_job();
  if (is_job) observed.interrupted = false;
  if (!IsGoneOrGoing(observed.container)) {
    observed.may_have_run = is_job && (observed.container->run != Container::Run::kCreated ||
                                       observed.last_start == LastStart::kLost);
  } else if (std::exchange(observed.may_have_run, false) && !observed.final_exit_code) {
    observed.final_exit_code = observed.last_exit_code.value_or(kUnknownExitCode);
  }
  // Other services need such a container, so it is created again if it is pruned.
  observed.final_exit_code = IsCreateOnly(desired) ? std::nullopt : FinalExitCodeOf(observed);
}

bool ReplacesAfterExit(const std::optional<model::Allocation>& desired, const Observed& observed) {
  if (!desired || desired->stopped || desired->is_job() || !FollowsSwarm(*desired->spec))
    return false;
  // After a failed start, a successful removal would reset the count of failures.
  if (!observed.container || observed.interrupted || observed.failure || observed.awaits_restart)
    return false;
  const Container& container = *observed.container;
  return container.run == Container::Run::kExited && !NamesGate(container.error) &&
         Restarts(container, observed);
}

Action Decide(const std::optional<model::Allocation>& desired, const Observed& observed) {
  if (!observed.container) {
    const bool should_exist = desired && (!desired->stopped || desired->create_stopped);
    return should_exist && !FinalExitCodeOf(observed) ? Action::kCreate : Action::kNone;
  }
  const Container& container = *observed.container;
  if (container.run == Container::Run::kRemoving) return Action::kNone;
  if (!desired && kMutantLeftoversStay && !container.is_active()) return Action::kNone;
  if (!desired) return container.is_active() ? Action::kStop : Action::kRemove;
  if (desired->stopped && kMutantStoppedRunsOn) return Action::kNone;
  if (desired->stopped) return container.is_active() ? Action::kStop : Action::kNone;
  // A job never runs a second time.
  const SharedNetwork network =
      desired->is_job() ? SharedNetwork::kIntact : observed.shared_network;
  const bool must_recreate =
      network == SharedNetwork::kOwnerReplaced || ReplacesAfterExit(desired, observed);
  const Action start = must_recreate ? Action::kRemove : Action::kStart;
  switch (container.run) {
    case Container::Run::kCreated:
      if (desired->is_job() && observed.last_start != LastStart::kKnown)
        return observed.last_start == LastStart::kLost ? Action::kRemove : Action::kNone;
      return IsCreateOnly(desired) ? Action::kNone : start;
    case Container::Run::kRunning:
      if (observed.unhealthy) return Action::kStopUnhealthy;
      return must_recreate || network == SharedNetwork::kOwnerRestarted ? Action::kInterrupt
                                                                        : Action::kNone;
    case Container::Run::kExited:
      return Restarts(container, observed) && !observed.awaits_restart ? start : Action::kNone;
    case Container::Run::kDead:
      return Action::kRemove;
    default:
      return Action::kNone;
  }
}

void DescribeEndedUnseen(model::TaskStatus& status) {
  status.phase = Phase::kStarting;
  status.running = false;
  status.health = Health::kNotReady;
  status.message = "the container has stopped";
}

model::TaskStatus StatusOf(const std::optional<model::Allocation>& desired,
                           const Observed& observed) {
  const std::optional<Container>& container = observed.container;
  model::TaskStatus status;
  if (desired) status.slot = desired->slot;
  if (container) {
    if (!desired) status.slot = model::SlotId::Parse(container->Label(engine::kSlotLabel));
    status.running = container->run == Container::Run::kRunning;
    status.container = container->id;
    status.image = container->image;
    status.address = container->address;
    const bool restarted = status.running && container->restarts > 0;
    status.exit_code = restarted ? observed.last_exit_code.value_or(0) : container->exit_code;
    status.restarts = container->restarts;
    status.memory = observed.usage.memory;
    status.cpus = observed.usage.cpus;
  }
  const std::optional<int64_t> final_exit_code = FinalExitCodeOf(observed);
  const bool should_run = desired && !desired->stopped;
  if (should_run && final_exit_code && IsGoneOrGoing(container)) {
    status.exit_code = *final_exit_code;
    DescribeExited({.exit_code = *final_exit_code}, observed, status);
  } else if (container && !should_run && observed.last_start == LastStart::kInDoubt) {
    status.phase = Phase::kStopping;
  } else if (container && observed.restart_is_stuck) {
    status.phase = should_run ? Phase::kStarting : Phase::kStopping;
    status.health = Health::kFailing;
    status.message = "Docker is stuck in a restart of the container; restart Docker on the host";
  } else if (observed.failure) {
    DescribeFailure(*observed.failure, observed.failures, status);
  } else if (container) {
    DescribeContainer(*container, observed, should_run, status);
    if (desired && status.message == kNotResponding)
      DescribeProbe(*desired->spec, observed, status);
  } else {
    status.phase = desired && desired->stopped ? Phase::kStopped : Phase::kPreparing;
    status.message = observed.activity.value_or("");
  }
  if (IsCreateOnly(desired) && container && container->run == Container::Run::kCreated &&
      !desired->stopped) {
    status.phase = Phase::kComplete;
    status.message = "created, and never started";
  }
  // The next agent would not replace a container that has vanished while it was starting.
  if (desired && observed.shared_network == SharedNetwork::kOwnerReplaced && !desired->is_job() &&
      status.phase == Phase::kStarting && !status.running)
    status.phase = Phase::kPreparing;
  if (ReplacesAfterExit(desired, observed)) status.phase = Phase::kPreparing;
  status.warning = observed.warning;
  status.pre_stop_output = observed.pre_stop_output;
  status.pre_stop_failure = observed.pre_stop_failure;
  if (observed.held && status.message.empty()) status.message = "a backup is in progress";
  if (!desired && observed.removed_as_failed) status.health = Health::kFailing;
  if (container && observed.ended_unseen) DescribeEndedUnseen(status);
  return status;
}

}  // namespace keelson::agent
