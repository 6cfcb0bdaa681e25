#include "cluster/api/relay_service.h"

#include <utility>

#include "cluster/api/relay_stream.h"
#include "cluster/net/ports/tcp_connect.h"

namespace keelson::api {
namespace {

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
    const auto socket = net::ConnectTcp(*address, absl::Seconds(3));
    if (!socket.ok() || !SendToSocket(socket->get(), first.data())) {
      return {grpc::StatusCode::UNAVAILABLE, "the agent at " + *address + " does not respond"};
    }
    RelayBytes(socket->get(), *context, *stream);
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
