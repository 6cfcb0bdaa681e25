// A local socket whose connections lead to the agent of one host, through the agent of another.
// gRPC cannot run TLS over a stream of its own, so a channel connects to this socket instead.
#pragma once

#include <list>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "base/owned_fd.h"

namespace grpc {
class Channel;
}  // namespace grpc

namespace keelson::api {

// Any thread. Only this process can use the socket.
class RelayPort {
 public:
  explicit RelayPort(std::string host);
  // Ends the open connections.
  ~RelayPort();

  // Makes new connections use `gateway`, a channel to the other agent. Returns the target for a
  // channel to the host. If the socket could not be opened, that channel fails to connect.
  std::string Through(std::shared_ptr<grpc::Channel> gateway);

 private:
  struct Connection;

  void AcceptConnections();

  const std::string host_;
  const OwnedFd listener_;
  std::string target_;
  std::mutex mutex_;  // guards gateway_
  std::shared_ptr<grpc::Channel> gateway_;
  std::list<std::unique_ptr<Connection>> connections_;  // of the accepting thread
  std::thread accepting_;
};

}  // namespace keelson::api
