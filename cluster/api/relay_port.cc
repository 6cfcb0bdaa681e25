#include "cluster/api/relay_port.h"

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <utility>

#include "base/os.h"
#include "cluster/api/relay_stream.h"

namespace keelson::api {

struct RelayPort::Connection {
  Connection(OwnedFd accepted, const std::string& host, std::shared_ptr<grpc::Channel> gateway)
      : socket(std::move(accepted)),
        thread([this, host, gateway = std::move(gateway)] { Run(host, gateway); }) {}

  ~Connection() {
    ::shutdown(socket.get(), SHUT_RDWR);
    context.TryCancel();
    thread.join();
  }

  void Run(const std::string& host, const std::shared_ptr<grpc::Channel>& gateway) {
    const auto stub = agents::v1::Relay::NewStub(gateway);
    const auto stream = stub->Connect(&context);
    agents::v1::RelayedBytes first;
    first.set_host(host);
    // If this write fails, the first read fails too.
    stream->Write(first);
    RelayBytes(socket.get(), context, *stream);
    stream->Finish();
    ended = true;
  }

  const OwnedFd socket;
  grpc::ClientContext context;
  std::atomic<bool> ended = false;
  std::thread thread;  // last: it uses the members above
};

RelayPort::RelayPort(std::string host)
    : host_(std::move(host)),
      listener_(os::Socket(AF_UNIX, SOCK_STREAM)),
      target_(os::ListenLocally(listener_.get()).value_or("unix:/dev/null")),
      accepting_([this] { AcceptConnections(); }) {}

RelayPort::~RelayPort() {
  os::StopAccepting(listener_.get());
  accepting_.join();
}

std::string RelayPort::Through(std::shared_ptr<grpc::Channel> gateway) {
  const std::lock_guard lock(mutex_);
  gateway_ = std::move(gateway);
  return target_;
}

void RelayPort::AcceptConnections() {
  while (true) {
    OwnedFd socket = os::Accept(listener_.get());
    if (!socket.ok() && (errno == EINTR || errno == ECONNABORTED)) continue;
    if (!socket.ok()) return;
    if (!os::IsFromThisProcess(socket.get())) continue;
    connections_.remove_if([](const auto& connection) { return connection->ended.load(); });
    const std::lock_guard lock(mutex_);
    connections_.push_back(std::make_unique<Connection>(std::move(socket), host_, gateway_));
  }
}

}  // namespace keelson::api
