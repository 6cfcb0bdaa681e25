// Threads for what blocks: calls of the engine, files. Results come back to the loop.
#pragma once

#include <functional>
#include <utility>

#include "absl/status/statusor.h"
#include "base/worker_pool.h"
#include "client/keelson/event_loop.h"

namespace keelson::engine {

// Any thread. The destructor waits for the work that has started, and drops the queued work.
class Workers {
 public:
  // With `max_threads` 0, the caller's thread does the work: for tests, and in simulated time.
  explicit Workers(client::EventLoop loop, int max_threads = 16);

  // Runs `work` beside the loop. If it returns a StatusOr<T>, the result is a Future<T>; if it
  // returns a Status, a Future<Done>.
  template <typename Work>
  auto Run(Work work) {
    const client::Promise<typename decltype(ToResult(work()))::value_type> promise(loop_);
    Add([promise, work = std::move(work)]() mutable { promise.Set(ToResult(work())); });
    return promise.GetFuture();
  }

 private:
  static absl::StatusOr<client::Done> ToResult(const absl::Status& status) {
    if (!status.ok()) return status;
    return client::Done();
  }
  template <typename T>
  static absl::StatusOr<T> ToResult(absl::StatusOr<T> result) {
    return result;
  }

  void Add(std::function<void()> task);

  const client::EventLoop loop_;
  const bool runs_inline_;
  WorkerPool pool_;
};

}  // namespace keelson::engine
