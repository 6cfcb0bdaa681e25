// What an engine reports about a container for users: `ps`, `stats`, `top` and `events`.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace keelson::engine {

// A port of a container, and the host's port that leads to it.
struct PortBinding {
  int64_t target = 0;
  std::string protocol = {};
  std::string address = {};
  int64_t published = 0;  // 0 if the port is only exposed, as in Docker's output
  friend auto operator<=>(const PortBinding&, const PortBinding&) = default;
};

struct ImageReport {
  std::string id = {};
  std::string platform = {};  // "linux/amd64"
  int64_t size = 0;
  std::string created = {};  // RFC 3339
};

// The texts are Docker's own, which scripts compare.
struct ContainerReport {
  std::string id = {};
  std::string state = {};   // "running", "paused", "exited", ...
  std::string status = {};  // "Up 3 minutes (healthy)"
  std::string health = {};  // "healthy", ...; empty without a health check
  int64_t exit_code = 0;
  std::string command = {};
  int64_t created = 0;  // in seconds since 1970
  std::map<std::string, std::string> labels = {};
  std::vector<std::string> mounts = {};  // names of volumes, and paths of the host
  int64_t volumes = 0;                   // how many of the mounts are volumes
  std::vector<PortBinding> bindings = {};
  ImageReport image = {};
};

// Sizes are in bytes. Those of the network and the disks count from the container's start.
struct ContainerUsage {
  double cpus = 0;
  int64_t memory = 0;        // without the files that can be read again
  int64_t memory_limit = 0;  // the host's memory if the container has no limit
  int64_t received = 0;
  int64_t sent = 0;
  int64_t read = 0;
  int64_t written = 0;
  int64_t processes = 0;
};

struct UsageCounters {
  std::string container = {};
  std::string project = {};
  std::string service = {};
  double cpu_seconds = 0;  // since the container's start
  int64_t memory = 0;
};

// What all containers of a service have used in one period.
struct UsageSample {
  static constexpr int kPeriodSeconds = 30;
  std::string service = {};
  int64_t age_seconds = 0;  // before the newest period, so that the clocks of hosts do not matter
  double cpus = 0;
  int64_t memory = 0;
  friend bool operator==(const UsageSample&, const UsageSample&) = default;
};

struct ProcessTable {
  std::vector<std::string> titles = {};  // "UID", "PID", ...
  std::vector<std::vector<std::string>> rows = {};
};

// In seconds since 1970. Without `since` there are no past events, and without `until` no end.
struct EventPeriod {
  std::optional<int64_t> since = {};
  std::optional<int64_t> until = {};
};

struct EngineEvent {
  int64_t nanoseconds = 0;  // since 1970
  std::string container = {};
  std::string action = {};                             // "start", "die", ...
  std::map<std::string, std::string> attributes = {};  // the labels, "name", "exitCode", ...
};

}  // namespace keelson::engine
