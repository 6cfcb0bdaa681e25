// Work beside the loop, for an owner that may end before it is done.
//
// The rule: what runs elsewhere holds by itself all that it uses; what follows on the loop may use
// its owner, and comes to nothing once that has ended.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>

#include "server/seams/seams.h"

namespace keelson::server {

// A part of the owner.
class Lifetime {
 public:
  Lifetime() = default;
  Lifetime(const Lifetime&) = delete;
  Lifetime& operator=(const Lifetime&) = delete;

  // `task`, which does nothing once the owner has ended.
  template <typename Task>
  auto IfAlive(Task task) const {
    return
        [alive = std::weak_ptr<char>(alive_), task = std::move(task)](auto&&... arguments) mutable {
          if (!alive.expired()) task(std::forward<decltype(arguments)>(arguments)...);
        };
  }
  // For an owner that stops before it is destroyed.
  void End() { alive_ = nullptr; }
  bool ended() const { return alive_ == nullptr; }

 private:
  std::shared_ptr<char> alive_ = std::make_shared<char>();
};

// Calls `work` on the lane, then `done` on the loop with what it returned. Both are copied.
template <typename Work, typename Done>
void RunBeside(Runner& runner, Runner::Lane lane, const Lifetime& owner, Work work, Done done) {
  using Result = std::invoke_result_t<Work&>;
  if constexpr (std::is_void_v<Result>) {
    runner.Run(lane, std::move(work), owner.IfAlive(std::move(done)));
  } else {
    auto result = std::make_shared<std::optional<Result>>();
    runner.Run(
        lane, [result, work = std::move(work)]() mutable { result->emplace(work()); },
        owner.IfAlive([result, done = std::move(done)]() mutable { done(*std::move(*result)); }));
  }
}

// Calls `work` on the lane. Nothing follows on the loop, so it needs no owner.
inline void RunBeside(Runner& runner, Runner::Lane lane, std::function<void()> work) {
  runner.Run(lane, std::move(work), [] {});
}

// Destroys `value` on the lane, if that would take too long for the loop.
template <typename Value>
void DestroyBeside(Runner& runner, Runner::Lane lane, Value value) {
  RunBeside(runner, lane, [value = std::move(value)]() mutable { value = Value(); });
}

}  // namespace keelson::server
