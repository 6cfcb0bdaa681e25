#include "kvctl/ui/http_server.h"

#include <microhttpd.h>
#include <netinet/in.h>

#include <cerrno>
#include <cstring>
#include <system_error>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"

namespace keelson::kvctl::ui {
namespace {

struct StreamedBody {
  Stream stream;
  std::string unsent = {};
};

ssize_t ReadStreamedBody(void* state, uint64_t /*position*/, char* buffer, size_t max) {
  StreamedBody& body = *static_cast<StreamedBody*>(state);
  if (body.unsent.empty()) {
    std::optional<std::string> next = body.stream();
    if (!next) return MHD_CONTENT_READER_END_OF_STREAM;
    body.unsent = *std::move(next);
  }
  const size_t count = body.unsent.copy(buffer, max);
  body.unsent.erase(0, count);
  return static_cast<ssize_t>(count);
}

MHD_Result Send(MHD_Connection* connection, HttpResponse response) {
  constexpr size_t kBlockBytes = 32 << 10;
  const auto destroy = [](void* state) { delete static_cast<StreamedBody*>(state); };
  MHD_Response* const queued =
      response.stream
          ? MHD_create_response_from_callback(MHD_SIZE_UNKNOWN, kBlockBytes, ReadStreamedBody,
                                              new StreamedBody{std::move(response.stream)}, destroy)
          : MHD_create_response_from_buffer(response.body.size(), response.body.data(),
                                            MHD_RESPMEM_MUST_COPY);
  if (queued == nullptr) return MHD_NO;
  for (const auto& [name, value] : response.headers)
    MHD_add_response_header(queued, name.c_str(), value.c_str());
  const MHD_Result result = MHD_queue_response(connection, response.status, queued);
  MHD_destroy_response(queued);
  return result;
}

MHD_Result AddHeader(void* request, MHD_ValueKind, const char* name, const char* value) {
  if (value != nullptr)
    static_cast<HttpRequest*>(request)->headers.emplace(absl::AsciiStrToLower(name), value);
  return MHD_YES;
}

// The library calls this for the head of a request, for each part of its body, and at its end.
MHD_Result OnRequest(void* handler, MHD_Connection* connection, const char* path,
                     const char* method, const char* /*version*/, const char* part, size_t* size,
                     void** state) {
  if (*state == nullptr) {
    *state = new HttpRequest{.method = method, .path = path};
    MHD_get_connection_values(connection, MHD_HEADER_KIND, AddHeader, *state);
    return MHD_YES;
  }
  HttpRequest& request = *static_cast<HttpRequest*>(*state);
  if (*size == 0) return Send(connection, (*static_cast<HttpServer::Handler*>(handler))(request));
  request.body_too_large |= request.body.size() + *size > HttpServer::kMaxBodyBytes;
  if (!request.body_too_large) request.body.append(part, *size);
  *size = 0;
  return MHD_YES;
}

void OnCompleted(void*, MHD_Connection*, void** state, MHD_RequestTerminationCode) {
  delete static_cast<HttpRequest*>(std::exchange(*state, nullptr));
}

}  // namespace

HttpServer::~HttpServer() {
  if (daemon_ != nullptr) MHD_stop_daemon(daemon_);
}

absl::StatusOr<uint16_t> HttpServer::Listen(uint16_t port) {
  constexpr unsigned kMaxConnections = 64;
  constexpr unsigned kIdleSeconds = 120;
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  daemon_ = MHD_start_daemon(MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_THREAD_PER_CONNECTION, port,
                             nullptr, nullptr, OnRequest, &handler_, MHD_OPTION_SOCK_ADDR, &address,
                             MHD_OPTION_NOTIFY_COMPLETED, OnCompleted, nullptr,
                             MHD_OPTION_CONNECTION_LIMIT, kMaxConnections,
                             MHD_OPTION_CONNECTION_TIMEOUT, kIdleSeconds, MHD_OPTION_END);
  if (daemon_ == nullptr) {
    return absl::FailedPreconditionError(absl::StrCat("cannot listen on 127.0.0.1:", port, ": ",
                                                      std::generic_category().message(errno),
                                                      "; choose another --port"));
  }
  return MHD_get_daemon_info(daemon_, MHD_DAEMON_INFO_BIND_PORT)->port;
}

}  // namespace keelson::kvctl::ui
