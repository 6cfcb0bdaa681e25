#include "cluster/api/discovery_calls.h"

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <poll.h>

#include <atomic>

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "cluster/api/authorizer.h"
#include "cluster/api/call_status.h"
#include "cluster/api/callers.h"
#include "cluster/api/relay_stream.h"
#include "cluster/drivers/engine/container_api.h"
#include "cluster/net/ports/tcp_connect.h"
#include "proto/agents/discovery.grpc.pb.h"
#include "proto/keelson/registration.h"

namespace keelson::api {
namespace {

using agents::v1::DialedBytes;
using agents::v1::GuestRequest;
using agents::v1::GuestResponse;

// Each of these two returns whether its direction has ended in an orderly way.
template <typename Stream>
bool CopyToSocket(Stream& stream, int socket) {
  for (DialedBytes part; stream.Read(&part) && SendToSocket(socket, part.data());) {
    if (!part.end()) continue;
    ::shutdown(socket, SHUT_WR);
    return true;
  }
  return false;
}

template <typename Stream>
bool CopyFromSocket(int socket, Stream& stream, const std::function<bool()>& is_cancelled) {
  std::string buffer(64 << 10, '\0');
  for (DialedBytes part; !is_cancelled();) {
    pollfd readable{.fd = socket, .events = POLLIN, .revents = 0};
    if (::poll(&readable, 1, 1000) != 1) continue;
    const ssize_t count = ::recv(socket, buffer.data(), buffer.size(), 0);
    if (count < 0) return false;
    part.set_data(buffer.data(), static_cast<size_t>(count));
    part.set_end(count == 0);
    if (!stream.Write(part)) return false;
    if (count == 0) return true;
  }
  return false;
}

template <typename CallContext, typename Stream>
void CopyBothWays(int socket, CallContext& context, Stream& stream,
                  const std::function<bool()>& is_cancelled) {
  const auto finish = [&](bool is_orderly) {
    if (is_orderly) return;
    context.TryCancel();
    ResetConnection(socket);
  };
  const std::jthread incoming([&] { finish(CopyToSocket(stream, socket)); });
  finish(CopyFromSocket(socket, stream, is_cancelled));
}

class DiscoveryService final : public agents::v1::Discovery::Service {
 public:
  DiscoveryService(const engine::Docker& docker, const Authorizer& authorizer, Callers& callers,
                   DiscoveryHandler handler)
      : docker_(docker), authorizer_(authorizer), callers_(callers), handler_(std::move(handler)) {}

  grpc::Status Dial(grpc::ServerContext* context,
                    grpc::ServerReaderWriter<DialedBytes, DialedBytes>* stream) override {
    const Callers::ActiveCall call(callers_, *context);
    DialedBytes first;
    stream->Read(&first);
    auto instance = handler_.find(first.service(), first.id());
    if (!instance.ok()) return ToGrpc(instance.status());
    const std::string app = instance->owner ? instance->owner->app.str() : instance->service;
    grpc::Status allowed = authorizer_.ForApplication(*context, app, AppPermission::kExec);
    if (!allowed.ok()) return allowed;
    if (instance->owner) instance->address.port = first.port();
    const std::string address = instance->address.ToString();
    if (instance->address.port != first.port() || instance->protocol != "tcp")
      return {
          grpc::StatusCode::INVALID_ARGUMENT,
          absl::StrCat("the instance is registered only as ", address, "/", instance->protocol)};
    const auto socket = net::ConnectTcp(address, absl::Seconds(2));
    if (!socket.ok())
      return {grpc::StatusCode::ABORTED, absl::StrCat(address, ": ", socket.status().message())};
    stream->Write(DialedBytes());
    CopyBothWays(socket->get(), *context, *stream, [context] { return context->IsCancelled(); });
    return grpc::Status::OK;
  }

  grpc::Status Attach(grpc::ServerContext* context, const GuestRequest* request,
                      GuestResponse* response) override {
    const grpc::Status allowed = Authorizer::ForAdmins(*context);
    return allowed.ok() ? ToGrpc(Change(*request, handler_.attach, response)) : allowed;
  }

  grpc::Status Detach(grpc::ServerContext* context, const GuestRequest* request,
                      GuestResponse* response) override {
    const grpc::Status allowed = Authorizer::ForAdmins(*context);
    return allowed.ok() ? ToGrpc(Change(*request, handler_.detach, response)) : allowed;
  }

 private:
  absl::Status Change(const GuestRequest& request, const decltype(DiscoveryHandler::attach)& change,
                      GuestResponse* response) const {
    const model::Guest guest{request.container(),
                             request.network(),
                             "",
                             {request.names().begin(), request.names().end()}};
    std::vector<std::string> words = guest.names;
    words.insert(words.end(), {guest.container, guest.network});
    for (const std::string& word : words) {
      if (registration::IsWord(word, 128, "-_.") && word[0] != '.') continue;
      return absl::InvalidArgumentError("'" + word +
                                        "' is not a name of letters, digits and - _ .");
    }
    KEELSON_TRY_VALUE(container, docker_.Run(engine::InspectContainer(guest.container)));
    // The engine takes a name such as "db" for the beginning of an id.
    if (container.name != guest.container && guest.container.size() < 12)
      return absl::NotFoundError("no such container: " + guest.container);
    response->set_container(container.name);
    return request.only_find() ? absl::OkStatus() : change(guest);
  }

  const engine::Docker& docker_;
  const Authorizer& authorizer_;
  Callers& callers_;
  const DiscoveryHandler handler_;
};

absl::Status DiscoveryStatus(const grpc::Status& status, const HostAddress& host) {
  if (status.error_code() != grpc::StatusCode::UNIMPLEMENTED) return ToStatus(status, host);
  return absl::FailedPreconditionError("the agent of " + host.name + " is too old; upgrade it");
}

}  // namespace

void ResetConnection(int socket) {
  const sockaddr none{.sa_family = AF_UNSPEC, .sa_data = {}};
  (void)::connect(socket, &none, sizeof none);
  ::shutdown(socket, SHUT_RDWR);
}

std::unique_ptr<grpc::Service> MakeDiscoveryService(const engine::Docker& docker,
                                                    const Authorizer& authorizer, Callers& callers,
                                                    DiscoveryHandler handler) {
  return std::make_unique<DiscoveryService>(docker, authorizer, callers, std::move(handler));
}

absl::StatusOr<std::string> CallForGuest(HostClient& client, const HostAddress& host,
                                         GuestAction action, const model::Guest& guest) {
  const auto stub = agents::v1::Discovery::NewStub(client.ChannelTo(host));
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(30));
  GuestRequest request;
  request.set_container(guest.container);
  request.set_network(guest.network);
  request.mutable_names()->Add(guest.names.begin(), guest.names.end());
  request.set_only_find(action == GuestAction::kFind);
  GuestResponse response;
  KEELSON_TRY(DiscoveryStatus(action == GuestAction::kDetach
                                  ? stub->Detach(&context, request, &response)
                                  : stub->Attach(&context, request, &response),
                              host));
  return response.container();
}

struct DialedConnection::Call {
  grpc::ClientContext context;
  std::unique_ptr<grpc::ClientReaderWriter<DialedBytes, DialedBytes>> stream;
  std::atomic<bool> cancelled = false;
};

DialedConnection::DialedConnection() : call_(std::make_unique<Call>()) {}
DialedConnection::~DialedConnection() = default;

absl::Status DialedConnection::Open(HostClient& client, const HostAddress& host,
                                    const registry::Instance& instance) {
  call_->stream = agents::v1::Discovery::NewStub(client.ChannelTo(host))->Dial(&call_->context);
  DialedBytes message;
  message.set_service(instance.service);
  message.set_id(instance.id);
  message.set_port(static_cast<uint32_t>(*instance.address.port));
  // If this write fails, the read fails too.
  call_->stream->Write(message);
  if (call_->stream->Read(&message)) return absl::OkStatus();
  absl::Status status = DiscoveryStatus(call_->stream->Finish(), host);
  if (!status.ok() && !call_->cancelled) return status;
  return absl::UnavailableError("the agent of " + host.name + " does not respond");
}

void DialedConnection::Relay(int socket) {
  CopyBothWays(socket, call_->context, *call_->stream, [this] { return call_->cancelled.load(); });
  call_->stream->Finish();
}

void DialedConnection::Cancel() {
  call_->cancelled = true;
  call_->context.TryCancel();
}

}  // namespace keelson::api
