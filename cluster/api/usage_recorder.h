// Measures the host's containers on a thread of its own. The history is kept only in memory.
#pragma once

#include <mutex>
#include <thread>

#include "absl/synchronization/notification.h"
#include "cluster/drivers/engine/docker.h"
#include "cluster/drivers/engine/usage_history.h"

namespace keelson::api {

// Thread-safe.
class UsageRecorder {
 public:
  // `docker` must outlive the recorder.
  explicit UsageRecorder(const engine::Docker& docker)
      : docker_(docker), thread_([this] { Run(); }) {}
  ~UsageRecorder();
  UsageRecorder(const UsageRecorder&) = delete;
  UsageRecorder& operator=(const UsageRecorder&) = delete;

  std::vector<engine::UsageSample> Of(const std::string& project) const;

 private:
  void Run();
  std::optional<std::vector<engine::UsageCounters>> Measure() const;

  const engine::Docker& docker_;
  absl::Notification stopping_;
  mutable std::mutex mutex_;  // guards history_
  engine::UsageHistory history_;
  std::thread thread_;
};

}  // namespace keelson::api
