#include "cluster/api/relay_port.h"

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <sys/un.h>
#include <unistd.h>

#include <atomic>
#include <cstddef>
#include <utility>

#include "cluster/api/relay_stream.h"

namespace keelson::api {
namespace {

// Binds the socket to a free abstract name, and returns that name.
std::string ListenOnAbstractName(int socket) {
  constexpr int kBacklog = 16;
  constexpr size_t kNameOffset = offsetof(sockaddr_un, sun_path) + 1;
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  socklen_t size = sizeof address;
  auto* const generic = reinterpret_cast<sockaddr*>(&address);
  const bool listens = ::bind(socket, generic, sizeof(sa_family_t)) == 0 &&
                       ::listen(socket, kBacklog) == 0 &&
                       ::getsockname(socket, generic, &size) == 0;
  return listens ? std::string(address.sun_path + 1, size - kNameOffset) : "keelson-no-relay";
}

bool IsFromThisProcess(int socket) {
  ucred peer{};
  socklen_t size = sizeof peer;
  return ::getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 && peer.pid == ::getpid();
}

}  // namespace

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
      listener_(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)),
      target_("unix-abstract:" + ListenOnAbstractName(listener_.get())),
      accepting_([this] { AcceptConnections(); }) {}

RelayPort::~RelayPort() {
  ::shutdown(listener_.get(), SHUT_RDWR);
  accepting_.join();
}

std::string RelayPort::Through(std::shared_ptr<grpc::Channel> gateway) {
  const std::lock_guard lock(mutex_);
  gateway_ = std::move(gateway);
  return target_;
}

void RelayPort::AcceptConnections() {
  while (true) {
    OwnedFd socket(::accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC));
    if (!socket.ok() && (errno == EINTR || errno == ECONNABORTED)) continue;
    if (!socket.ok()) return;
    if (!IsFromThisProcess(socket.get())) continue;
    connections_.remove_if([](const auto& connection) { return connection->ended.load(); });
    const std::lock_guard lock(mutex_);
    connections_.push_back(std::make_unique<Connection>(std::move(socket), host_, gateway_));
  }
}

}  // namespace keelson::api
