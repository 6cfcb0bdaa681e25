// Lines of text over a unix socket, from and to any number of clients.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>

#include "absl/status/statusor.h"
#include "base/owned_fd.h"

namespace asio {
class io_context;
}

namespace keelson::net {

class WatchedSocket;

// Binds `path`, for this user alone. Replaces the socket of a process that was killed.
absl::StatusOr<OwnedFd> ListenOnPath(const std::string& path);

// Owned by the loop's thread.
class LineServer {
 public:
  struct Handlers {
    std::function<void(uint64_t client, std::string line)> on_line;
    std::function<void(uint64_t client)> on_gone;
  };

  LineServer(asio::io_context& loop, OwnedFd socket, Handlers handlers);
  ~LineServer();

  // Nothing happens if the client is gone. One that does not read is disconnected.
  void Send(uint64_t client, std::string_view line);

  int fd() const;
  // -1 if the client is gone.
  int FdOf(uint64_t client) const;

  // Accepts nobody any more and disconnects all.
  void Stop();

 private:
  struct Client;

  void Accept();
  void Read(uint64_t number);
  void Drop(uint64_t number);

  asio::io_context& loop_;
  const Handlers handlers_;
  std::unique_ptr<WatchedSocket> socket_;
  std::unordered_map<uint64_t, std::unique_ptr<Client>> clients_;
  uint64_t last_client_ = 0;
};

}  // namespace keelson::net
