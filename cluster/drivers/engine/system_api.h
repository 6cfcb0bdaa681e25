// Operations on the engine as a whole: its description, and its stream of events.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "cluster/drivers/engine/docker.h"
#include "cluster/drivers/engine/operation.h"

namespace keelson::engine {

struct SystemInfo {
  std::string version = {};
  std::string os = {};
  std::string architecture = {};
  double cpus = 0;
  int64_t memory = 0;           // in bytes
  std::string log_driver = {};  // the default for containers that name none
  std::string directory = {};   // of its images, containers and volumes
  bool rootless = false;
  bool live_restore = false;  // its containers keep running while it is down
};

Operation<SystemInfo> InspectSystem();

struct ContainerEvent {
  enum class Action { kStarted, kOther };
  std::string container = {};  // its id
  Action action = Action::kOther;
  std::optional<int64_t> exit_code = {};  // set if the container has exited
};

// Reads one line of the event stream. Returns nothing if the line names no container.
std::optional<ContainerEvent> ReadContainerEvent(std::string_view line);

// Reports changes in the run state or health of containers with `label`. Blocks until the
// connection to the engine ends.
absl::Status WatchContainers(const Docker& docker, const std::string& label,
                             const std::function<void(const ContainerEvent&)>& report);

// Calls `receive` with the JSON of each event that matches the engine's `filters`. Blocks until the
// stream ends.
absl::Status ReceiveEvents(const Docker& docker, const JsonValue& filters,
                           const std::function<void(std::string_view)>& receive);

}  // namespace keelson::engine
