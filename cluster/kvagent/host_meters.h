// Measures the host and its volumes when the console asks for them.
#pragma once

#include <chrono>
#include <map>
#include <mutex>
#include <optional>
#include <string>

#include "base/worker_pool.h"
#include "cluster/agent/monitors/sensors.h"
#include "cluster/api/usage_handler.h"
#include "cluster/drivers/engine/docker.h"
#include "cluster/model/cluster_view.h"

namespace keelson::agent {

// Any thread except the loop's. It lives as long as the process.
class HostMeters {
 public:
  struct Parts {  // The references outlive it.
    const engine::Docker& docker;
    Sensors& sensors;
    std::string data_directory;
    // Returns the result of MeasurableVolume. Any thread.
    std::function<absl::StatusOr<model::Volume>(const std::string& name)> find_volume;
  };

  explicit HostMeters(Parts parts) : parts_(std::move(parts)) {}

  api::UsageHandler Handler();

 private:
  using Clock = std::chrono::steady_clock;
  struct Measurement {
    std::optional<absl::StatusOr<int64_t>> bytes = {};
    int64_t generation = 0;
    Clock::time_point began = {};
    Clock::time_point next = {};
    bool is_running = false;
  };

  absl::StatusOr<api::HostUsage> MeasureHost();
  std::optional<std::string> EngineDirectory();
  std::optional<api::VolumeSize> LastSizeOf(const std::string& name);
  void UpdateSize(const std::string& name, int64_t generation);
  absl::StatusOr<int64_t> CountBytes(const std::string& name) const;

  const Parts parts_;
  std::mutex mutex_;  // guards the next two
  std::optional<std::string> engine_directory_;
  std::map<std::string, Measurement> volumes_;
  WorkerPool walkers_{{.max_threads = 2, .name = "volume-sizes", .low_priority = true}};
};

// Returns the record by which `host` finds its copy of a volume, or why it must not read the files.
absl::StatusOr<model::Volume> MeasurableVolume(const model::ClusterView& view,
                                               const std::string& host, const std::string& name);

}  // namespace keelson::agent
