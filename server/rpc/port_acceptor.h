// Accepts the connections of one listening socket.
#pragma once

#include <asio/steady_timer.hpp>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "server/rpc/listening_socket.h"

namespace keelson::server {

class PortAcceptor : public std::enable_shared_from_this<PortAcceptor> {
 public:
  using Socket = asio::generic::stream_protocol::socket;

  PortAcceptor(ListeningSocket socket, std::function<void(Socket)> accepted)
      : socket_(std::move(socket)),
        accepted_(std::move(accepted)),
        pause_(socket_.acceptor().get_executor()) {}

  // Accepts until this object is destroyed.
  void Accept() {
    socket_.acceptor().async_accept(
        [weak = weak_from_this()](const asio::error_code& error, Socket socket) {
          const auto self = weak.lock();
          if (!self || error == asio::error::operation_aborted) return;
          if (error) return self->Pause();
          self->accepted_(std::move(socket));
          self->Accept();
        });
  }

  std::string address() const { return socket_.address(); }

 private:
  // accept() has failed for want of descriptors or memory.
  void Pause() {
    pause_.expires_after(std::chrono::milliseconds(100));
    pause_.async_wait([weak = weak_from_this()](const asio::error_code&) {
      if (const auto self = weak.lock()) self->Accept();
    });
  }

  ListeningSocket socket_;
  const std::function<void(Socket)> accepted_;
  asio::steady_timer pause_;
};

}  // namespace keelson::server
