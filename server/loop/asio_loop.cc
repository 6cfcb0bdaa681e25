#include "server/loop/asio_loop.h"

#include <sched.h>
#include <time.h>

#include <algorithm>
#include <asio/post.hpp>

#include "base/check.h"

namespace keelson::server {
namespace {

int64_t ReadClock(clockid_t clock) {
  timespec time;
  KEELSON_CHECK(clock_gettime(clock, &time) == 0, "the kernel has this clock");
  return int64_t{time.tv_sec} * 1'000'000'000 + time.tv_nsec;
}

// Handlers between two looks at the clock while a turn gathers work.
constexpr int kHandlersPerClockRead = 4;

constexpr int kLoneHandlers = 4;  // A lone put has two followers, the log and a timer.
constexpr int kLonePolls = 32;
constexpr uint64_t kTurnsPerPoll = 7;

}  // namespace

AsioLoop::AsioLoop(Options options)
    : options_(std::move(options)),
      // Other threads may post to the context, but none of them touches its sockets.
      context_(ASIO_CONCURRENCY_HINT_UNSAFE_IO),
      work_(asio::make_work_guard(context_)),
      wake_timer_(context_) {}

AsioLoop::~AsioLoop() = default;

Instant AsioLoop::Now() const {
  if (now_ == 0) now_ = ReadClock(CLOCK_MONOTONIC);
  return {now_};
}

uint64_t AsioLoop::BootNanos() const { return static_cast<uint64_t>(ReadClock(CLOCK_BOOTTIME)); }

int64_t AsioLoop::WallMillis() const {
  if (wall_ms_ == 0) wall_ms_ = ReadClock(CLOCK_REALTIME) / 1'000'000;
  return wall_ms_;
}

uint64_t AsioLoop::LiveMicros() const {
  return static_cast<uint64_t>(ReadClock(CLOCK_MONOTONIC)) / 1000;
}

Loop::TimerId AsioLoop::After(Duration delay, std::function<void()> task) {
  const TimerId id = ++last_timer_;
  const int64_t deadline = Now().nanos + std::max<int64_t>(delay.count(), 0);
  timers_.emplace(TimerKey(deadline, id), std::move(task));
  deadlines_.emplace(id, deadline);
  return id;
}

void AsioLoop::Cancel(TimerId timer) {
  const auto found = deadlines_.find(timer);
  if (found == deadlines_.end()) return;
  timers_.erase(TimerKey(found->second, timer));
  deadlines_.erase(found);
}

void AsioLoop::Post(std::function<void()> task) {
  bool wake = false;
  {
    std::lock_guard lock(mutex_);
    posted_.push_back(std::move(task));
    wake = std::exchange(asleep_, false);
  }
  // Only a sleeping loop costs a system call; one that is awake looks at posted_ before it sleeps.
  if (wake) asio::post(context_, [] {});
}

void AsioLoop::Stage(const char* stage) {
  const int64_t now = ReadClock(CLOCK_MONOTONIC);
  if (now_ == 0) now_ = now;
  CloseStage(now);
  stage_ = stage;
  stage_started_ = now;
}

void AsioLoop::CloseStage(int64_t now) {
  if (stage_started_ == 0) return;
  const int64_t took = now - stage_started_;
  if (took <= worst_took_) return;
  worst_took_ = took;
  worst_stage_ = stage_;
}

void AsioLoop::Run() {
  while (BeginTurn()) EndTurn();
}

void AsioLoop::Stop() {
  Post([this] { stopping_ = true; });
}

bool AsioLoop::BeginTurn() {
  if (std::exchange(stopping_, false)) return false;
  const bool has_waited = WaitForWork();
  RunPosted();
  RunDueTimers();
  if (!has_waited || !SkipsPoll()) RunReadyHandlers();
  Stage("turn end");
  return true;
}

// Blocks only when nothing is posted. The clock is read by the first who asks after the wait: a
// handler runs inside run_one, and must not see the time at which the loop fell asleep. Returns
// whether it has waited, and so has run a handler.
bool AsioLoop::WaitForWork() {
  ArmTimer();
  now_ = 0;
  wall_ms_ = 0;
  stage_started_ = 0;
  {
    std::lock_guard lock(mutex_);
    asleep_ = posted_.empty();
    running_.swap(posted_);
  }
  if (!running_.empty()) return false;
  const Instant began{ReadClock(CLOCK_MONOTONIC)};
  if (!PollBriefly(began)) context_.run_one();
  busy_poll_.Waited(Now() - began);
  std::lock_guard lock(mutex_);
  asleep_ = false;
  running_.swap(posted_);
  return true;
}

bool AsioLoop::has_lone_events() const { return lone_polls_ == kLonePolls; }

// While events come one by one, a look for further ones is a system call that only delays the
// response. One turn in a few still looks, to notice when the load grows.
bool AsioLoop::SkipsPoll() const { return has_lone_events() && turns_ % kTurnsPerPoll != 0; }

// Returns whether a handler ran.
bool AsioLoop::PollBriefly(Instant began) {
  if (!options_.busy_poll || !busy_poll_.IsWorthIt(began)) return false;
  for (Instant now = began; now - began < BusyPoll::kLongest;) {
    if (context_.poll_one() > 0) return true;
    sched_yield();
    const Instant before = std::exchange(now, {ReadClock(CLOCK_MONOTONIC)});
    busy_poll_.Yielded(before, now);
  }
  return false;
}

void AsioLoop::RunPosted() {
  if (running_.empty()) return;
  Stage("posted task");
  for (std::function<void()>& task : running_) task();
  running_.clear();
}

void AsioLoop::RunDueTimers() {
  if (timers_.empty() || timers_.begin()->first.first > Now().nanos) return;
  Stage("timer");
  // A timer set by one of these tasks belongs to a later turn, also with a delay of zero.
  const TimerId newest = last_timer_;
  while (!timers_.empty()) {
    const auto first = timers_.begin();
    const auto [deadline, id] = first->first;
    if (deadline > Now().nanos || id > newest) return;
    const std::function<void()> task = std::move(first->second);
    timers_.erase(first);
    deadlines_.erase(id);
    task();
  }
}

void AsioLoop::RunReadyHandlers() {
  Stage("io");
  const int64_t end = stage_started_ + options_.turn_budget.count();
  lone_polls_ = std::min(lone_polls_ + 1, kLonePolls);
  for (int n = 1; context_.poll_one() > 0; ++n) {
    if (n > kLoneHandlers) lone_polls_ = 0;
    if (n % kHandlersPerClockRead == 0 && ReadClock(CLOCK_MONOTONIC) >= end) return;
  }
}

// What it waits for may have been cancelled. That is changed only where it would soon wake the loop
// for nothing: changing it costs as much as a short turn.
void AsioLoop::ArmTimer() {
  constexpr int64_t kSoon = 10'000'000;
  if (timers_.empty()) return;
  const int64_t first = timers_.begin()->first.first;
  if (first == armed_for_ || (first > armed_for_ && armed_for_ > Now().nanos + kSoon)) return;
  armed_for_ = first;
  wake_timer_.expires_at(std::chrono::steady_clock::time_point(std::chrono::nanoseconds(first)));
  wake_timer_.async_wait([this](const std::error_code& error) {
    if (!error) armed_for_ = INT64_MAX;
  });
}

void AsioLoop::EndTurn() {
  ++turns_;
  const int64_t now = ReadClock(CLOCK_MONOTONIC);
  CloseStage(now);
  const LoopStall stall{worst_stage_, Duration(worst_took_), Duration(now - Now().nanos)};
  worst_took_ = 0;
  if (stall.turn_took >= options_.turn_budget) lone_polls_ = 0;
  busy_poll_.Worked(stall.turn_took);
  if (stall.turn_took >= options_.stall_threshold && options_.on_stall) options_.on_stall(stall);
}

}  // namespace keelson::server
