// Pure functions from the desired and the observed state of one container to the next action and
// to the status that the agent reports.
//
//   absent --kCreate--> created --kStart--> running --kStop--> exited --kRemove--> absent
#pragma once

#include <optional>
#include <string>

#include "cluster/agent/monitors/usage_meter.h"
#include "cluster/drivers/engine/container.h"
#include "cluster/model/task_status.h"

namespace keelson::agent {

// kConclude follows an action that timed out and need not be repeated.
// kInterrupt stops a container that is to start again.
// kStopUnhealthy stops one whose restart policy then applies, as after a failure.
enum class Action {
  kNone,
  kCreate,
  kStart,
  kStop,
  kRemove,
  kRestoreName,
  kConclude,
  kInterrupt,
  kStopUnhealthy
};

// The state of a network that belongs to another container, its owner. Each start gives the owner a
// new network namespace, and leaves the containers in the former one without a device.
enum class SharedNetwork {
  kIntact,  // also if the container shares none
  kOwnerDown,
  kOwnerRestarted,  // The container joins the new namespace at its next start.
  kOwnerReplaced,   // The container names its owner by id, so it must be created again.
};

// An engine that is killed during a start does not know whether the program runs.
enum class LastStart {
  kKnown,
  kInDoubt,  // The request has no response, so the program may be running.
  kLost,     // The program may have run. It no longer does, unless the engine says so.
};

// Why the last action failed.
struct Failure {
  enum class Kind {
    kTransient,
    kRefused,  // the action will fail again on this host, but another host may succeed
  };
  Kind kind = Kind::kTransient;
  std::string message = {};
  std::optional<Action> timed_out = {};  // The engine may still carry this action out.
};

// The state of one container: what the engine reports, and what the agent has noted.
struct Observed {
  std::optional<engine::Container> container = {};
  bool probe_passed = false;  // the agent's probe, or its own run of the health check
  bool stable = false;        // it has run for a while since its last start
  bool interrupted = false;   // its last exit was not its own doing, so it is to be started again
  bool draining = false;      // it must get no new requests
  bool held = false;          // a backup keeps it stopped
  bool awaits_check = false;  // the first file of a template has not been checked yet
  bool out_of_attempts = false;    // the agent restarts it, and has done so `max_attempts` times
  bool awaits_restart = false;     // the same, and the delay after its exit has not passed
  bool removed_as_failed = false;  // it had failed when its allocation was deleted
  // It follows Swarm, and its health check has failed in its last run.
  bool unhealthy = false;
  // The engine reports the exit code 0 once it has restarted a container.
  std::optional<int64_t> last_exit_code = {};
  // See UpdateFinalExit. It outlasts the container, which `docker system prune` may remove.
  std::optional<int64_t> final_exit_code = {};
  // The container may have started. If it vanishes before its exit is seen, it is not replaced.
  bool may_have_run = false;
  // The engine has reported the container as restarting for longer than it ever delays a restart.
  bool restart_is_stuck = false;
  LastStart last_start = LastStart::kKnown;
  // The kernel has no process of the container, and the engine is not there to say why.
  bool ended_unseen = false;
  // The readiness probe has not passed although the container has run for kProbeTimeout.
  bool probe_timed_out = false;
  std::optional<Failure> failure = {};
  int failures = 0;                          // consecutive failed actions
  std::optional<std::string> activity = {};  // the step in progress, for users
  Usage usage = {};
  std::optional<std::string> warning = {};
  SharedNetwork shared_network = SharedNetwork::kIntact;
  std::optional<std::string> pre_stop_output = {};  // as in model::TaskStatus
  std::optional<std::string> pre_stop_failure = {};
};

// The final exit code of a container that was removed before the agent saw its exit.
inline constexpr int64_t kUnknownExitCode = -1;

// Whether the container may be meant to run only once: its policy does not restart it after a
// successful exit.
bool MayRunOnlyOnce(const model::ServiceSpec& spec);

// Sets `final_exit_code` if the container has exited and is not to run again, and clears it
// otherwise. A job never runs again, even if a reboot has interrupted it.
void UpdateFinalExit(const std::optional<model::Allocation>& desired, Observed& observed);

// Whether an exited container now gets a successor instead of another start, as in Swarm.
bool ReplacesAfterExit(const std::optional<model::Allocation>& desired, const Observed& observed);

Action Decide(const std::optional<model::Allocation>& desired, const Observed& observed);

// Changes the status of a running container for Observed::ended_unseen.
void DescribeEndedUnseen(model::TaskStatus& status);

// The caller sets `since` and `host_ports`.
model::TaskStatus StatusOf(const std::optional<model::Allocation>& desired,
                           const Observed& observed);

}  // namespace keelson::agent
