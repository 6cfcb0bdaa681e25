// Coroutines that no caller awaits: loops, timers, and requests whose results only change state.
//
//   Background Heartbeat::Run() {
//     while (true) { ...; KEELSON_AWAIT(loop_.Sleep(kInterval)); }
//   }
//   scope_.Spawn(Run());
//
// A Scope owns the coroutines that it has spawned, and destroys them with itself. An object that
// declares its Scope as its last member therefore never has a coroutine resume after its death.
#pragma once

#include <coroutine>
#include <exception>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "base/await.h"
#include "base/check.h"
#include "client/keelson/event_loop.h"

namespace keelson::agent {

using client::Done;

// The return type of such a coroutine. The coroutine does not run until Scope::Spawn receives it.
class [[nodiscard]] Background {
 public:
  struct promise_type;

  Background(Background&& other) noexcept : frame_(std::exchange(other.frame_, nullptr)) {}
  ~Background() { KEELSON_CHECK(!frame_, "every background coroutine is spawned"); }

 private:
  friend class Scope;

  struct Frames {
    std::set<void*> suspended = {};
    bool closed = false;  // the Scope has been destroyed
  };
  template <typename T>
  struct Awaiter;

  explicit Background(std::coroutine_handle<promise_type> frame) : frame_(frame) {}

  std::coroutine_handle<promise_type> frame_;
};

struct Background::promise_type {
  Background get_return_object() {
    return Background(std::coroutine_handle<promise_type>::from_promise(*this));
  }
  std::suspend_always initial_suspend() noexcept { return {}; }
  std::suspend_never final_suspend() noexcept { return {}; }
  void return_void() {}
  void unhandled_exception() { std::terminate(); }

  template <typename T>
  Awaiter<T> await_transform(client::Future<T>&& future) {
    return {&future, std::nullopt};
  }

  std::shared_ptr<Frames> frames;
};

template <typename T>
struct Background::Awaiter {
  bool await_ready() const { return false; }

  void await_suspend(std::coroutine_handle<promise_type> frame) {
    const std::shared_ptr<Frames> frames = frame.promise().frames;
    // The coroutine has destroyed its own Scope while it ran.
    if (frames->closed) return frame.destroy();
    frames->suspended.insert(frame.address());
    // The coroutine may resume, and end, before Then returns.
    client::Future<T> awaited = std::move(*future);
    auto resume = [this, frame, frames](absl::StatusOr<T> got) {
      if (frames->suspended.erase(frame.address()) == 0) return;
      result.emplace(std::move(got));
      frame.resume();
    };
    std::move(awaited).Then(std::move(resume));
  }

  absl::StatusOr<T> await_resume() { return *std::move(result); }

  client::Future<T>* future;
  std::optional<absl::StatusOr<T>> result;
};

// Loop thread only.
class Scope {
 public:
  Scope() = default;
  // The operations that the coroutines were awaiting continue; their results are dropped.
  ~Scope() {
    frames_->closed = true;
    for (void* frame : std::exchange(frames_->suspended, {})) {
      std::coroutine_handle<>::from_address(frame).destroy();
    }
  }
  Scope(const Scope&) = delete;
  Scope& operator=(const Scope&) = delete;

  // Runs the coroutine up to its first suspension.
  void Spawn(Background coroutine) {
    const auto frame = std::exchange(coroutine.frame_, nullptr);
    frame.promise().frames = frames_;
    frame.resume();
  }

  bool is_idle() const { return frames_->suspended.empty(); }

 private:
  const std::shared_ptr<Background::Frames> frames_ = std::make_shared<Background::Frames>();
};

// Lets an operation run to its end although its result does not matter.
template <typename T>
void Detach(client::Future<T> /*future*/) {}

}  // namespace keelson::agent
