#include "cluster/net/events.h"

#include <asio/io_context.hpp>
#include <asio/posix/stream_descriptor.hpp>
#include <asio/steady_timer.hpp>
#include <utility>

namespace keelson::net {

// Handlers call a copy of the callback: it may end the object that it belongs to.
struct WatchedSocket::State : std::enable_shared_from_this<State> {
  State(asio::io_context& loop, OwnedFd socket, std::function<void()> callback)
      : descriptor(loop), on_readable(std::move(callback)) {
    // Fails if the kernel can't watch one more: then the socket is closed.
    std::error_code error;
    descriptor.assign(socket.get(), error);
    if (!error) socket.Release();
  }

  void Watch() {
    descriptor.async_wait(asio::posix::stream_descriptor::wait_read,
                          [self = shared_from_this()](std::error_code error) {
                            const auto callback = self->on_readable;
                            if (error || !callback) return;
                            callback();
                            if (self->on_readable) self->Watch();
                          });
  }

  asio::posix::stream_descriptor descriptor;
  std::function<void()> on_readable;
  std::function<void()> on_writable;
};

WatchedSocket::WatchedSocket(asio::io_context& loop, OwnedFd socket,
                             std::function<void()> on_readable)
    : state_(std::make_shared<State>(loop, std::move(socket), std::move(on_readable))) {
  state_->Watch();
}

WatchedSocket::~WatchedSocket() {
  state_->on_readable = nullptr;
  state_->on_writable = nullptr;
  std::error_code ignored;
  state_->descriptor.close(ignored);
}

int WatchedSocket::fd() const { return state_->descriptor.native_handle(); }

void WatchedSocket::AwaitWritable(std::function<void()> on_writable) {
  state_->on_writable = std::move(on_writable);
  state_->descriptor.async_wait(asio::posix::stream_descriptor::wait_write,
                                [state = state_](std::error_code error) {
                                  const auto callback = std::exchange(state->on_writable, nullptr);
                                  if (!error && callback) callback();
                                });
}

void WatchedSocket::StopReading() {
  state_->on_readable = nullptr;
  std::error_code ignored;
  state_->descriptor.cancel(ignored);
}

struct Alarm::State {
  State(asio::io_context& loop, std::function<void()> callback)
      : timer(loop), on_time(std::move(callback)) {}

  asio::steady_timer timer;
  std::function<void()> on_time;
  uint64_t setting = 0;  // counts; an expiry of an earlier one is void
};

Alarm::Alarm(asio::io_context& loop, std::function<void()> on_time)
    : state_(std::make_shared<State>(loop, std::move(on_time))) {}

// NOLINTNEXTLINE(bugprone-exception-escape): Asio reports no error for a cancelled timer
Alarm::~Alarm() {
  Cancel();
  state_->on_time = nullptr;
}

void Alarm::SetIn(std::chrono::milliseconds delay) {
  state_->timer.expires_after(delay);
  state_->timer.async_wait([state = state_, setting = ++state_->setting](std::error_code error) {
    const auto callback = state->on_time;
    if (!error && callback && setting == state->setting) callback();
  });
}

void Alarm::Cancel() {
  ++state_->setting;
  state_->timer.cancel();
}

}  // namespace keelson::net
