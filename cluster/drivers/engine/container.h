// A container as its engine describes it.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "base/json_value.h"

namespace keelson::engine {

// Keelson's labels, by which an agent recognizes its containers after any restart. Containers
// outlive versions of the agent, so the names and their formats never change.
inline constexpr char kAllocationLabel[] = "keelson.allocation";
inline constexpr char kSlotLabel[] = "keelson.seat";
inline constexpr char kHashLabel[] = "keelson.hash";
// The restart policy of a container that only the agent restarts, and the revision at which the
// host of an exclusive container acquired the lock.
inline constexpr char kRestartLabel[] = "keelson.restart";
inline constexpr char kFenceLabel[] = "keelson.fence";
// The service's `pre_stop` hooks as JSON: the allocation is gone by the time they run.
inline constexpr char kPreStartLabel[] = "keelson.pre-start";  // the number of its steps
inline constexpr char kPreStopLabel[] = "keelson.pre-stop";

// Docker Compose's labels, by which other tools group containers and volumes.
inline constexpr char kProjectLabel[] = "com.docker.compose.project";
inline constexpr char kServiceLabel[] = "com.docker.compose.service";
inline constexpr char kNumberLabel[] = "com.docker.compose.container-number";
inline constexpr char kOneOffLabel[] = "com.docker.compose.oneoff";  // "True" for a job
inline constexpr char kConfigHashLabel[] = "com.docker.compose.config-hash";

using Labels = std::map<std::string, std::string>;

struct Container {
  enum class Run { kCreated, kRunning, kPaused, kRestarting, kRemoving, kExited, kDead };
  enum class Health { kNone, kStarting, kHealthy, kUnhealthy };  // kNone: it has no health check

  // A host port that the engine forwards to the container.
  struct Binding {
    std::string port = {};     // of the container: "80/tcp"
    std::string address = {};  // of the host
    int64_t host_port = 0;
  };

  std::string id = {};
  std::string name = {};
  Labels labels = {};
  Run run = Run::kCreated;
  Health health = Health::kNone;
  std::string last_check = {};  // the output of the last health check
  std::string address = {};
  std::set<std::string> networks = {};
  std::vector<std::string> nameservers = {};  // to which the engine's DNS forwards
  std::vector<Binding> bindings = {};
  std::map<std::string, std::string> volumes = {};  // names by target
  std::vector<std::string> written = {};  // the volumes and host paths that it can write to
  std::string image = {};                 // the image's id
  std::string error = {};                 // why the container could not start
  int64_t exit_code = 0;
  bool out_of_memory = false;
  int64_t restarts = 0;
  std::string policy = {};  // the restart policy in Docker's words: "no", "always", ...
  std::string started_at = {};
  int64_t process = 0;  // the id of the main process while the container runs
  int64_t memory_limit = 0;
  bool terminal = false;
  absl::Duration stop_timeout = absl::Seconds(10);
  std::string hostname = {};
  std::string network_mode = {};  // in Docker's words: "host", "container:ID", ...
  std::string finished_at = {};
  std::map<std::string, std::string> addresses = {};  // by network; empty unless it runs

  // Returns the label's value, which is empty if the container lacks the label.
  std::string Label(const std::string& name) const;

  // Whether the container has been started and has not exited for good.
  bool is_active() const {
    return run == Run::kRunning || run == Run::kPaused || run == Run::kRestarting;
  }
};

// Reads the response to an inspection.
Container ReadContainer(const JsonValue& inspected);

// Converts between labels and Docker's form of them.
Labels ReadLabels(const JsonValue& object);
JsonValue LabelsBody(const Labels& labels);

}  // namespace keelson::engine
