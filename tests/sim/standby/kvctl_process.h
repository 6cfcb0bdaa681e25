// One run of kvctl in simulated time. Its code blocks, so it runs on a stack of its own, and
// returns to the queue of events whenever it waits. Several can run at once, all in one thread.
#pragma once

#include <ucontext.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "kvctl/follow/seams.h"
#include "tests/sim/world.h"

namespace keelson::sim {

// REQUIRES: it outlives all events, and has ended before it is destroyed.
class KvctlProcess final : public kvctl::follow::World {
 public:
  // Runs `main` from the next event on.
  KvctlProcess(sim::World& world, std::string name, std::function<void(KvctlProcess&)> main);

  // All further calls fail. Requests that it has sent may still arrive.
  void Kill();
  // As SIGINT does.
  void Interrupt() { is_interrupted_ = true; }
  // As SIGSTOP and a later SIGCONT do. It takes effect at the next wait.
  void Pause(Duration time) { paused_until_ = world_.now() + time; }
  // Runs `mishap` when the process has sent that many requests of this kind.
  enum class Request { kAny, kTransition };
  void AfterRequests(Request kind, uint64_t count, std::function<void()> mishap);
  bool is_killed() const { return is_killed_; }
  bool has_ended() const { return has_ended_; }

  // These two are for the code of the process. CountRequest returns whether the mishap has run.
  bool CountRequest(Request kind);
  void Await(absl::Duration timeout, const std::function<bool()>& is_done);
  // Lets Await check its condition again. Only an event may call it.
  void Wake();

  absl::Duration Now() const override { return absl::Nanoseconds(world_.now().nanos); }
  void Wait(absl::Duration duration) override;
  bool IsStopped() const override { return is_killed_ || is_interrupted_; }
  absl::StatusOr<std::unique_ptr<kvctl::follow::Scratch>> NewScratch() override;
  void Say(const std::string& text) override { world_.Tell(name_ + ": " + text); }
  void ShowProgress(uint64_t /*done*/, uint64_t /*total*/) override {}

 private:
  static void Enter(uint32_t high, uint32_t low);

  sim::World& world_;
  const std::string name_;
  const std::function<void(KvctlProcess&)> main_;
  std::unique_ptr<char[]> stack_;
  ucontext_t own_ = {};
  ucontext_t waker_ = {};
  Request counted_ = Request::kAny;
  uint64_t requests_until_mishap_ = 0;
  std::function<void()> mishap_;
  Instant paused_until_;
  bool is_killed_ = false;
  bool is_interrupted_ = false;
  bool has_ended_ = false;
};

}  // namespace keelson::sim
