#include "cluster/api/relay_service.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>

#include <utility>

#include "absl/strings/numbers.h"
#include "base/owned_fd.h"
#include "cluster/api/relay_stream.h"

namespace keelson::api {
namespace {

OwnedFd ConnectToAgent(const std::string& address) {
  constexpr timeval kTimeout{.tv_sec = 3, .tv_usec = 0};
  constexpr timeval kNoTimeout{};
  constexpr int kOn = 1;
  const size_t colon = address.rfind(':');
  sockaddr_in target{};
  target.sin_family = AF_INET;
  uint32_t port = 0;
  if (::inet_pton(AF_INET, address.substr(0, colon).c_str(), &target.sin_addr) != 1 ||
      !absl::SimpleAtoi(address.substr(colon + 1), &port)) {
    return OwnedFd();
  }
  target.sin_port = htons(static_cast<uint16_t>(port));
  OwnedFd socket(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  ::setsockopt(socket.get(), SOL_SOCKET, SO_SNDTIMEO, &kTimeout, sizeof kTimeout);
  if (::connect(socket.get(), reinterpret_cast<const sockaddr*>(&target), sizeof target) != 0) {
    return OwnedFd();
  }
  ::setsockopt(socket.get(), SOL_SOCKET, SO_SNDTIMEO, &kNoTimeout, sizeof kNoTimeout);
  ::setsockopt(socket.get(), IPPROTO_TCP, TCP_NODELAY, &kOn, sizeof kOn);
  return socket;
}

class RelayService final : public agents::v1::Relay::Service {
 public:
  using Bytes = agents::v1::RelayedBytes;

  RelayService(Callers& callers, AgentLookup find_agent)
      : callers_(callers), find_agent_(std::move(find_agent)) {}

  grpc::Status Connect(grpc::ServerContext* context,
                       grpc::ServerReaderWriter<Bytes, Bytes>* stream) override {
    const Callers::ActiveCall call(callers_, *context);
    Bytes first;
    const auto address = stream->Read(&first) ? find_agent_(first.host()) : std::nullopt;
    if (!address) return {grpc::StatusCode::NOT_FOUND, "the first message must name a host"};
    const OwnedFd socket = ConnectToAgent(*address);
    if (!socket.ok() || !SendToSocket(socket.get(), first.data())) {
      return {grpc::StatusCode::UNAVAILABLE, "the agent at " + *address + " does not respond"};
    }
    RelayBytes(socket.get(), *context, *stream);
    return grpc::Status::OK;
  }

 private:
  Callers& callers_;
  const AgentLookup find_agent_;
};

}  // namespace

std::unique_ptr<grpc::Service> MakeRelayService(Callers& callers, AgentLookup find_agent) {
  return std::make_unique<RelayService>(callers, std::move(find_agent));
}

}  // namespace keelson::api
