#include "cluster/agent/monitors/usage_meter.h"

#include <algorithm>
#include <cmath>

namespace keelson::agent {
namespace {

// The relative error at which a reported number is replaced.
constexpr double kTolerance = 0.3;

// Rounds up to whole mebibytes, by at most an eighth.
int64_t RoundMemory(int64_t bytes) {
  constexpr int64_t kMebibyte = 1 << 20;
  int64_t step = kMebibyte;
  while (step * 16 < bytes) step *= 2;
  return (bytes + step - 1) / step * step;
}

double RoundCpus(double cpus) {
  constexpr double kStep = 0.05;
  return std::round(cpus / kStep) * kStep;
}

bool IsNear(double reported, double now, double min_difference) {
  return std::abs(reported - now) <= std::max(kTolerance * reported, min_difference);
}

}  // namespace

const std::map<model::AllocationId, Usage>& UsageMeter::Update(const Measured& measured,
                                                               absl::Duration now) {
  constexpr double kMinMemory = 2 << 20;
  constexpr double kMinCpus = 0.05;
  constexpr double kWeight = 0.25;  // of the newest sample
  std::map<model::AllocationId, Sample> samples;
  std::map<model::AllocationId, Usage> reported;
  for (const auto& [id, use] : measured) {
    Sample sample{.at = now, .cpu_time = use.cpu_time};
    const auto last = samples_.find(id);
    if (last != samples_.end() && now > last->second.at) {
      const double cpus = std::max(
          absl::FDivDuration(use.cpu_time - last->second.cpu_time, now - last->second.at), 0.0);
      sample.cpus = last->second.cpus + kWeight * (cpus - last->second.cpus);
    }
    samples[id] = sample;
    Usage& usage = reported[id] = reported_[id];
    const auto memory = static_cast<double>(use.memory);
    if (usage.memory == 0 || !IsNear(static_cast<double>(usage.memory), memory, kMinMemory)) {
      usage.memory = std::max<int64_t>(RoundMemory(use.memory), 1);
    }
    if (!IsNear(usage.cpus, sample.cpus, kMinCpus)) usage.cpus = RoundCpus(sample.cpus);
  }
  samples_ = std::move(samples);
  reported_ = std::move(reported);
  return reported_;
}

}  // namespace keelson::agent
