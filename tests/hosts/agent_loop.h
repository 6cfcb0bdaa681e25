// The logical thread of one simulated agent, as its client and its parts see it.
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "client/keelson/internal/scheduler.h"
#include "tests/sim/sim_loop.h"

namespace keelson::sim {

// Outlives its process: what still asks for something gets nothing.
class AgentLoop final : public client::internal::Scheduler {
 public:
  // `clock_ppm`: by how many parts in a million its machine's clock is too fast.
  AgentLoop(World& world, int64_t clock_ppm)
      : world_(world), clock_ppm_(clock_ppm), loop_(std::make_unique<SimLoop>(world, clock_ppm)) {}

  client::internal::Instant Now() const override {
    return absl::Nanoseconds(loop_ ? static_cast<int64_t>(loop_->BootNanos()) : world_.now().nanos);
  }
  void Post(std::function<void()> task) override {
    if (loop_) loop_->Post(std::move(task));
  }
  TimerId After(absl::Duration delay, std::function<void()> task) override {
    constexpr TimerId kNever = ~TimerId{0};
    if (!loop_) return kNever;
    // A real timer never fires before its own clock has advanced by the delay. The nanoseconds
    // cover the steps in which a slow clock falls behind.
    if (clock_ppm_ < 0 && delay > absl::ZeroDuration()) {
      delay = (delay + absl::Nanoseconds(-2 * clock_ppm_)) * 1'000'000 / (1'000'000 + clock_ppm_);
    }
    return loop_->After(absl::ToChronoNanoseconds(std::max(delay, absl::ZeroDuration())),
                        std::move(task));
  }
  void Cancel(TimerId timer) override {
    if (loop_) loop_->Cancel(timer);
  }
  bool InLoop() const override { return true; }

  // Its process is killed. What it had scheduled never happens.
  void End() { loop_.reset(); }
  bool ended() const { return loop_ == nullptr; }
  void Pause() { loop_->Pause(); }
  void Resume() { loop_->Resume(); }

 private:
  World& world_;
  const int64_t clock_ppm_;
  std::unique_ptr<SimLoop> loop_;
};

}  // namespace keelson::sim
