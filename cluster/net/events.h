// What happens on a loop: a socket can be read or written, a time has come.
//
// An object that has ended never calls back, also if the event had already happened. Use each on
// its loop's thread only.
#pragma once

#include <chrono>
#include <functional>
#include <memory>

#include "base/owned_fd.h"

namespace asio {
class io_context;
}

namespace keelson::net {

// Owns a non-blocking socket and calls `on_readable` as long as there is something to read.
class WatchedSocket {
 public:
  WatchedSocket(asio::io_context& loop, OwnedFd socket, std::function<void()> on_readable);
  ~WatchedSocket();
  WatchedSocket(const WatchedSocket&) = delete;
  WatchedSocket& operator=(const WatchedSocket&) = delete;

  int fd() const;
  // Calls `on_writable` once, when the socket can be written or has failed.
  void AwaitWritable(std::function<void()> on_writable);
  // Reads no more; the socket stays open for writing.
  void StopReading();

 private:
  struct State;
  const std::shared_ptr<State> state_;
};

class Alarm {
 public:
  Alarm(asio::io_context& loop, std::function<void()> on_time);
  ~Alarm();
  Alarm(const Alarm&) = delete;
  Alarm& operator=(const Alarm&) = delete;

  // Replaces the time that was set before.
  void SetIn(std::chrono::milliseconds delay);
  void Cancel();

 private:
  struct State;
  const std::shared_ptr<State> state_;
};

}  // namespace keelson::net
