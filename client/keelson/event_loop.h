// The client's own thread, for programs that run their logic on it: tasks, timers, and futures
// that the program completes itself.
//
//   Future<Done> Poll(EventLoop loop, Kv kv) {
//     while (true) {
//       auto pause = loop.Sleep(absl::Seconds(1));
//       auto slept = co_await std::move(pause);
//       if (!slept.ok()) co_return slept.status();  // the future of Poll was cancelled
//       ...
//     }
//   }
//
// Callbacks and coroutines of the client run on the same thread, so state that only they touch
// needs no lock. Nothing may block there.
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/keelson/future.h"

namespace keelson::client {

class Client;

namespace internal {
class Scheduler;
}

// The value of a future that reports only success or failure.
struct Done {};

// A cheap, thread-safe handle. It keeps the thread alive, and may outlive the client.
class EventLoop {
 public:
  // A point on the monotonic clock, as the time since an arbitrary origin.
  using Instant = absl::Duration;

  explicit EventLoop(const Client& client);
  // Runs on a scheduler made elsewhere, as in Keelson's own tests.
  explicit EventLoop(std::shared_ptr<internal::Scheduler> scheduler);

  Instant Now() const;

  // Runs `task` on the thread, after all tasks that were posted before.
  void Post(std::function<void()> task) const;

  // Becomes ready once `delay` has passed; a delay of zero yields to the tasks that are waiting.
  // Future::Cancel ends the wait early with Cancelled.
  Future<Done> Sleep(absl::Duration delay) const;

 private:
  template <typename T>
  friend class Promise;

  std::shared_ptr<internal::Executor> executor() const;

  std::shared_ptr<internal::Scheduler> scheduler_;
};

// The producing side of a Future. Copies refer to the same result. Thread-safe.
template <typename T>
class Promise {
 public:
  explicit Promise(const EventLoop& loop)
      : state_(std::make_shared<internal::FutureState<T>>(loop.executor())) {}

  // Returns the future that Set completes. Call it once.
  Future<T> GetFuture() const { return Future<T>(state_); }

  // Completes the future in a later turn of the loop, never inside this call. Only the first
  // result counts.
  void Set(absl::StatusOr<T> result) const {
    auto shared = std::make_shared<absl::StatusOr<T>>(std::move(result));
    state_->executor()->Post([state = state_, shared] { state->Complete(std::move(*shared)); });
  }

 private:
  std::shared_ptr<internal::FutureState<T>> state_;
};

}  // namespace keelson::client
