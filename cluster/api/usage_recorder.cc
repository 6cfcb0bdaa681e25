#include "cluster/api/usage_recorder.h"

#include <atomic>
#include <chrono>

#include "base/worker_pool.h"
#include "cluster/drivers/engine/operator_api.h"

namespace keelson::api {

UsageRecorder::~UsageRecorder() {
  stopping_.Notify();
  thread_.join();
}

std::vector<engine::UsageSample> UsageRecorder::Of(const std::string& project) const {
  const std::lock_guard lock(mutex_);
  return history_.Of(project);
}

void UsageRecorder::Run() {
  using Clock = std::chrono::steady_clock;
  constexpr std::chrono::seconds kPeriod(engine::UsageSample::kPeriodSeconds);
  constexpr std::chrono::seconds kStartDelay(5);  // A starting agent has more urgent requests.
  for (auto next = Clock::now() + kStartDelay;
       !stopping_.WaitForNotificationWithTimeout(absl::FromChrono(next - Clock::now()));
       next += kPeriod) {
    const bool is_late = Clock::now() > next + kPeriod / 4;
    const auto containers = is_late ? std::nullopt : Measure();
    const std::lock_guard lock(mutex_);
    history_.Add(containers);
  }
}

// Docker 20.10 takes up to a second for each container, so the requests run in parallel.
std::optional<std::vector<engine::UsageCounters>> UsageRecorder::Measure() const {
  constexpr size_t kMaxRequests = 32;
  auto listed = docker_.Run(engine::ListRunningTasks());
  if (!listed.ok()) return std::nullopt;
  std::vector<engine::UsageCounters>& containers = *listed;
  std::atomic<size_t> next = 0;
  std::atomic<bool> failed = false;
  RunInParallel(std::min(containers.size(), kMaxRequests), [&](size_t) {
    for (size_t i = next++; i < containers.size() && !failed; i = next++) {
      auto read = docker_.Run(engine::ReadUsageCounters(containers[i]));
      if (stopping_.HasBeenNotified() || !(read.ok() || absl::IsNotFound(read.status())))
        failed = true;
      if (read.ok()) containers[i] = *std::move(read);
    }
  });
  if (failed) return std::nullopt;
  return containers;
}

}  // namespace keelson::api
