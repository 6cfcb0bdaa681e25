// What a server's code sees of the world, played by a test: the loop, the background lanes, a call.
// The simulator has a loop and lanes of its own, which belong to its clock (tests/sim/sim_loop.h).
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "server/call/call.h"
#include "server/seams/seams.h"

namespace keelson::server {

// Runs tasks, and moves its clock, when the test says so.
class FakeLoop final : public Loop {
 public:
  Instant Now() const override { return now_; }
  uint64_t BootNanos() const override { return static_cast<uint64_t>(now_.nanos); }
  int64_t WallMillis() const override { return now_.nanos / 1'000'000; }
  uint64_t LiveMicros() const override {
    live_ahead_ += step_;
    return static_cast<uint64_t>((now_ + live_ahead_).nanos) / 1000;
  }
  TimerId After(Duration delay, std::function<void()> task) override {
    timers_[{now_ + delay, ++last_timer_}] = std::move(task);
    return last_timer_;
  }
  void Cancel(TimerId timer) override {
    std::erase_if(timers_, [&](const auto& entry) { return entry.first.second == timer; });
  }
  void Post(std::function<void()> task) override { tasks_.push_back(std::move(task)); }

  // Runs the oldest task. REQUIRES: there is one.
  void RunOne() {
    const auto task = std::move(tasks_.front());
    tasks_.pop_front();
    task();
  }
  // Runs the tasks that are queued now; those that they queue wait. Returns whether there were any.
  bool RunTurn() {
    const size_t waiting = tasks_.size();
    for (size_t i = 0; i < waiting; ++i) RunOne();
    return waiting > 0;
  }
  // Runs tasks until none is left.
  void Run() {
    while (RunTurn()) {
    }
  }
  size_t waiting() const { return tasks_.size(); }

  // Lets time pass; timers that come due run in order.
  void Pass(Duration time) {
    const Instant end = now_ + time;
    while (!timers_.empty() && timers_.begin()->first.first <= end) {
      now_ = timers_.begin()->first.first;
      const auto task = std::move(timers_.begin()->second);
      timers_.erase(timers_.begin());
      task();
    }
    now_ = end;
  }
  size_t timers() const { return timers_.size(); }
  // The live clock goes on by `step` each time that it is read.
  void SetStep(Duration step) { step_ = step; }

 private:
  Instant now_{1'000'000'000};
  Duration step_{0};
  mutable Duration live_ahead_{0};
  std::deque<std::function<void()>> tasks_;
  std::map<std::pair<Instant, TimerId>, std::function<void()>> timers_;
  TimerId last_timer_ = 0;
};

// Holds jobs back until the test lets them run.
class FakeRunner final : public Runner {
 public:
  // All jobs are to be of `lane`. Their ends are posted to `loop`; if there is none, each end
  // follows its work at once.
  explicit FakeRunner(Lane lane, FakeLoop* loop = nullptr) : lane_(lane), loop_(loop) {}

  void Run(Lane lane, std::function<void()> work, std::function<void()> done) override {
    KEELSON_CHECK(lane == lane_, "the job is on its lane");
    jobs_.emplace_back(std::move(work), std::move(done));
  }
  // Runs the oldest job. Returns whether there was one.
  bool RunOne() {
    if (jobs_.empty()) return false;
    auto [work, done] = std::move(jobs_.front());
    jobs_.pop_front();
    work();
    if (loop_ == nullptr) {
      done();
    } else {
      loop_->Post(std::move(done));
    }
    return true;
  }
  void RunAll() {
    while (RunOne()) {
    }
  }
  size_t waiting() const { return jobs_.size(); }

 private:
  const Lane lane_;
  FakeLoop* const loop_;
  std::deque<std::pair<std::function<void()>, std::function<void()>>> jobs_;
};

// A call without a transport: what its handler answers is told to the test.
class FakeCall final : public Call {
 public:
  using Metadata = std::map<std::string, std::string>;

  // `on_send` hears each message when it is whole, `on_finish` the end; either may be unset.
  explicit FakeCall(std::string method = "",
                    std::function<void(const std::string&)> on_send = nullptr,
                    std::function<void(const absl::Status&)> on_finish = nullptr)
      : method_(std::move(method)), on_send_(std::move(on_send)), on_finish_(std::move(on_finish)) {
    context_.method = method_;
    context_.peer = "simulated";
  }

  // Who calls, by its certificate.
  void SetCertificate(const std::string& name, const std::string& role) {
    context_.certificate = std::make_shared<CallerCertificate>(
        CallerCertificate{.name = name, .role = role, .key = ""});
  }

  const CallContext& context() const override { return context_; }
  void SetEvents(Events events) override {
    events_ = std::move(events);
    for (auto& message : std::exchange(early_, {})) Message(message);
  }
  void AddMetadata(std::string_view key, std::string_view value) override {
    KEELSON_CHECK(!sent_, "leading metadata comes before the first Send");
    answer_metadata_.emplace(key, value);
  }
  void AddTrailer(std::string_view, std::string_view) override {}
  void Send(SharedBody body) override {
    if (!Take(body)) return;
    std::string bytes = std::move(body.head);
    if (body.tail) bytes += *body.tail;
    if (on_send_) on_send_(bytes);
  }
  void SendPart(SharedBody part, size_t rest) override {
    if (!Take(part)) return;
    part_of_message_ += part.head;
    if (part.tail) part_of_message_ += *part.tail;
    ++parts_;
    if (rest == 0 && on_send_) on_send_(std::exchange(part_of_message_, {}));
  }
  void Finish(const absl::Status& status) override {
    if (std::exchange(over_, true)) return;
    finished_ = status;
    if (on_finish_) on_finish_(status);
  }
  size_t pending_bytes() const override { return pending_; }
  void PauseReading(bool paused) override { paused_ = paused; }

  // A message from the client.
  void Message(const std::string& bytes) {
    if (over_) return;
    if (!events_.on_message) {
      early_.push_back(bytes);
    } else {
      events_.on_message(bytes);
    }
  }
  // The client will send no more.
  void HalfClose() {
    if (!over_ && events_.on_half_close) events_.on_half_close();
  }
  // The client goes away.
  void End() {
    if (std::exchange(over_, true)) return;
    const Events events = std::exchange(events_, {});
    if (events.on_end) events.on_end();
  }
  // A client that takes nothing until it is released, or until Drain.
  void SetStuck(bool stuck) {
    stuck_ = stuck;
    if (!stuck) Drain();
  }
  // The client takes all that waits for it.
  void Drain() {
    if (std::exchange(pending_, 0) == 0 || over_) return;
    const auto on_writable = events_.on_writable;
    if (on_writable) on_writable();
  }
  // The server's process is gone, or the call over: its handler is let go and hears nothing.
  void Abandon() {
    over_ = true;
    std::exchange(events_, {});
  }

  bool over() const { return over_; }
  // The status of Finish.
  const std::optional<absl::Status>& finished() const { return finished_; }
  // How many parts of messages came.
  int parts() const { return parts_; }
  // Whether the handler wants no more messages for now.
  bool paused() const { return paused_; }

  void SetCertificate(CallerCertificate certificate) {
    context_.certificate = std::make_shared<const CallerCertificate>(std::move(certificate));
  }
  // REQUIRES: the call has not started.
  void SetMetadata(const Metadata& metadata) {
    context_.metadata.assign(metadata.begin(), metadata.end());
  }
  void SetAccount(std::shared_ptr<Account> account) { context_.account = std::move(account); }
  // What came with the answer.
  const Metadata& answer_metadata() const { return answer_metadata_; }

 private:
  // Whether the client is still there to hear of it.
  bool Take(const SharedBody& body) {
    if (over_) return false;
    sent_ = true;
    if (stuck_) pending_ += body.size();
    return true;
  }

  const std::string method_;
  CallContext context_;
  const std::function<void(const std::string&)> on_send_;
  const std::function<void(const absl::Status&)> on_finish_;
  Metadata answer_metadata_;
  Events events_;
  std::vector<std::string> early_;  // messages that came before SetEvents
  std::string part_of_message_;     // of a message that is not whole yet
  std::optional<absl::Status> finished_;
  int parts_ = 0;
  bool sent_ = false;
  bool over_ = false;
  bool stuck_ = false;
  bool paused_ = false;
  size_t pending_ = 0;
};

}  // namespace keelson::server
