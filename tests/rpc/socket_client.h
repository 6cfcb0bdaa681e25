// A client on a real socket.
#pragma once

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/write.hpp>
#include <functional>
#include <string>

#include "tests/rpc/h2_client.h"

namespace keelson::server::socket_client {

// A blocking client socket.
class Client {
 public:
  explicit Client(const std::string& address) : socket_(io_) {
    const auto port = static_cast<uint16_t>(std::stoi(address.substr(address.rfind(':') + 1)));
    socket_.connect(asio::ip::tcp::endpoint(asio::ip::make_address("127.0.0.1"), port));
  }
  void Write(std::string_view bytes) {
    asio::error_code error;
    asio::write(socket_, asio::buffer(bytes.data(), bytes.size()), error);
  }
  // What comes next; empty at the end of the connection.
  std::string Read() {
    std::string buffer(64 << 10, '\0');
    asio::error_code error;
    buffer.resize(socket_.read_some(asio::buffer(buffer), error));
    return buffer;
  }
  std::string ReadBytes(size_t count) {
    std::string bytes;
    while (bytes.size() < count) {
      const std::string more = Read();
      if (more.empty()) break;
      bytes += more;
    }
    return bytes;
  }
  std::string ReadToEnd() { return ReadBytes(SIZE_MAX); }
  asio::ip::tcp::socket& socket() { return socket_; }

 private:
  asio::io_context io_;
  asio::ip::tcp::socket socket_;
};

// Moves bytes between the client and the server until `done`, or the server closes.
inline void Pump(H2Client& h2, Client& client, const std::function<bool()>& done) {
  for (;;) {
    client.Write(h2.TakeOutput());
    if (done()) return;
    const std::string bytes = client.Read();
    if (bytes.empty()) return;
    h2.Receive(bytes);
  }
}

}  // namespace keelson::server::socket_client
