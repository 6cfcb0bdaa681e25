// The observed state of one container, as its agent reports it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "cluster/model/allocation.h"
#include "cluster/model/ids.h"

namespace keelson::model {

enum class Phase {
  kPreparing,  // The agent fetches the image and the files.
  kStarting,
  kRunning,
  kStopping,
  kStopped,   // The container was stopped on request.
  kComplete,  // It exited with code 0.
  kFailed,    // It exited with an error and is not restarted, or it cannot be created.
};
const char* PhaseName(Phase phase);

enum class Health {
  kNotReady,
  kReady,              // The container may get requests.
  kFailing,            // Its health check fails, or it exits repeatedly.
  kRefused,            // This host cannot run it; another host may.
  kRefusedRepeatedly,  // The same after several attempts. It counts as failing, too.
};

// hosts/HOST/states/ID, written by the host's agent.
struct TaskStatus {
  // Stored as "seat". It stays known after the allocation is deleted, and is absent only for a
  // container without Keelson's labels.
  std::optional<SlotId> slot = {};
  Phase phase = Phase::kPreparing;
  bool running = false;  // The container's process runs at this moment.
  Health health = Health::kNotReady;
  std::string address = {};
  // Stored as "doors". For a container without an address in the overlay network: the port of the
  // host that leads to each of its ports.
  std::map<PortId, int64_t> host_ports = {};
  std::string container = {};  // The engine's id.
  std::string image = {};      // The digest or id of the running image.
  std::string message = {};    // The current problem or activity.
  int64_t exit_code = 0;
  int64_t restarts = 0;
  // An older agent has created the container, with a read-only /etc/resolv.conf that lacks the
  // host's search domains. Only a new container corrects that.
  bool outdated_resolver = false;
  // Measured usage, rounded so that it seldom changes; 0 until it is measured.
  int64_t memory = 0;
  double cpus = 0;
  Millis since = 0;  // The start of this phase.
  // Stored as "forgotten". Set if the store was restored or reset and does not know the container:
  // OrphanReportOf() its allocation.
  std::optional<Allocation> orphan = {};
  // A problem that does not stop the container, such as a template that fails its check.
  std::optional<std::string> warning = {};
  // Of a container that was stopped on request: the end of the output of its `pre_stop` hooks, and
  // their failure.
  std::optional<std::string> pre_stop_output = {};
  std::optional<std::string> pre_stop_failure = {};
  Origin origin = {};

  bool ready() const { return health == Health::kReady; }
  bool failing() const {
    return health == Health::kFailing || health == Health::kRefusedRepeatedly;
  }
  bool refused() const {
    return health == Health::kRefused || health == Health::kRefusedRepeatedly;
  }
  friend bool operator==(const TaskStatus&, const TaskStatus&) = default;
};

std::string ToJson(const TaskStatus& status);
absl::StatusOr<TaskStatus> ReadTaskStatus(std::string_view json, const TaskId& task);

}  // namespace keelson::model
