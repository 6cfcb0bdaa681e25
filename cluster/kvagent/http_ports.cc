#include "cluster/kvagent/http_ports.h"

#include <poll.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstring>
#include <system_error>
#include <thread>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/time/clock.h"
#include "base/owned_fd.h"
#include "base/try.h"
#include "cluster/net/process/line_server.h"
#include "cluster/net/socket_address.h"

namespace keelson::agent {
namespace {

// Returns whether the request is complete.
bool ParseCall(const std::string& bytes, HttpCall& call) {
  const size_t end = bytes.find("\r\n\r\n");
  call.head = bytes.substr(0, end);
  if (end == std::string::npos) return false;
  call.body = bytes.substr(end + 4);
  std::tie(call.method, call.target) =
      std::pair<std::string, std::string>(absl::StrSplit(call.head, ' '));
  size_t length = 0;
  for (absl::string_view line : absl::StrSplit(absl::AsciiStrToLower(call.head), "\r\n")) {
    if (absl::ConsumePrefix(&line, "content-length:") && absl::SimpleAtoi(line, &length)) break;
  }
  return call.body.size() >= length;
}

// Returns the part that has arrived if the rest does not.
HttpCall ReadCall(int connection) {
  constexpr size_t kMaxBytes = 64 << 10;
  const absl::Time end = absl::Now() + absl::Seconds(2);
  HttpCall call;
  for (std::string bytes; !ParseCall(bytes, call) && bytes.size() < kMaxBytes;) {
    pollfd waiting{.fd = connection, .events = POLLIN, .revents = 0};
    const auto left = static_cast<int>(absl::ToInt64Milliseconds(end - absl::Now()));
    if (left <= 0 || poll(&waiting, 1, left) != 1) break;
    char part[4096];
    const ssize_t count = recv(connection, part, sizeof(part), 0);
    if (count <= 0) break;
    bytes.append(part, static_cast<size_t>(count));
  }
  return call;
}

void Serve(const OwnedFd& listener, const HttpHandler& handler) {
  constexpr timeval kTimeout{.tv_sec = 2, .tv_usec = 0};
  while (true) {
    pollfd waiting{.fd = listener.get(), .events = POLLIN, .revents = 0};
    if (poll(&waiting, 1, -1) != 1) continue;
    const OwnedFd connection(accept4(listener.get(), nullptr, nullptr, SOCK_CLOEXEC));
    if (!connection.ok()) {
      // The process may have too many open files.
      if (errno != EINTR && errno != ECONNABORTED) absl::SleepFor(absl::Seconds(1));
      continue;
    }
    setsockopt(connection.get(), SOL_SOCKET, SO_SNDTIMEO, &kTimeout, sizeof(kTimeout));
    const std::string response = handler(ReadCall(connection.get()));
    // A blocking socket takes all of it, unless the timeout passes.
    (void)send(connection.get(), response.data(), response.size(), MSG_NOSIGNAL);
  }
}

}  // namespace

std::string JsonResponse(const char* status, const std::string& json) {
  return absl::StrCat("HTTP/1.1 ", status,
                      "\r\nContent-Type: application/json\r\nContent-Length: ", json.size() + 1,
                      "\r\nConnection: close\r\n\r\n", json, "\n");
}

absl::Status ServeMetricsPort(const std::string& address, HttpHandler handler) {
  constexpr int kWaiting = 16;
  constexpr int kYes = 1;
  const auto at = net::SocketAddress::WithPort(address, 7601);
  if (!at) {
    return absl::InvalidArgumentError(
        absl::StrCat("--metrics-address: \"", address, "\" is no IP:PORT"));
  }
  OwnedFd listener(socket(at->any.sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
  setsockopt(listener.get(), SOL_SOCKET, SO_REUSEADDR, &kYes, sizeof(kYes));
  if (bind(listener.get(), &at->any, at->size) != 0 || listen(listener.get(), kWaiting) != 0) {
    return absl::UnavailableError(absl::StrCat("--metrics-address: can't listen at ", address, ": ",
                                               std::generic_category().message(errno)));
  }
  std::thread(Serve, std::move(listener), std::move(handler)).detach();
  return absl::OkStatus();
}

absl::Status ServeUnixSocket(const std::string& path, HttpHandler handler) {
  KEELSON_TRY_VALUE(listener, net::ListenOnPath(path));
  std::thread(Serve, std::move(listener), std::move(handler)).detach();
  return absl::OkStatus();
}

}  // namespace keelson::agent
