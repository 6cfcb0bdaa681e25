#include "client/keelson/event_loop.h"

#include "client/keelson/client.h"
#include "client/keelson/internal/core.h"
#include "client/keelson/internal/scheduler.h"

namespace keelson::client {

EventLoop::EventLoop(const Client& client) : scheduler_(client.kv().core()->executor()) {}

EventLoop::EventLoop(std::shared_ptr<internal::Scheduler> scheduler)
    : scheduler_(std::move(scheduler)) {}

EventLoop::Instant EventLoop::Now() const { return scheduler_->Now(); }

void EventLoop::Post(std::function<void()> task) const { scheduler_->Post(std::move(task)); }

Future<Done> EventLoop::Sleep(absl::Duration delay) const {
  using State = internal::FutureState<Done>;
  auto state = std::make_shared<State>(scheduler_);
  const auto timer = scheduler_->After(delay, [state] { state->Complete(Done()); });
  // The state owns this function, so a strong reference would keep both alive for ever.
  state->cancellation()->OnRequest(
      [weak = std::weak_ptr<State>(state), scheduler = scheduler_.get(), timer] {
        const std::shared_ptr<State> sleeping = weak.lock();
        if (sleeping == nullptr) return;
        scheduler->Post([sleeping, scheduler, timer] {
          scheduler->Cancel(timer);
          sleeping->Complete(absl::CancelledError("the sleep was cancelled"));
        });
      });
  return Future<Done>(std::move(state));
}

std::shared_ptr<internal::Executor> EventLoop::executor() const { return scheduler_; }

}  // namespace keelson::client
