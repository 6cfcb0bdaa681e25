#include "cluster/kvagent/metrics_port.h"

#include <poll.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstring>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/owned_fd.h"
#include "cluster/net/socket_address.h"

namespace keelson::agent {
namespace {

// The head of a request; what has come of it if the rest doesn't.
std::string ReadHead(int connection) {
  constexpr size_t kLongest = 8192;
  const absl::Time end = absl::Now() + absl::Seconds(2);
  std::string head;
  while (head.size() < kLongest && head.find("\r\n\r\n") == std::string::npos) {
    pollfd waiting{.fd = connection, .events = POLLIN, .revents = 0};
    const auto left = static_cast<int>(absl::ToInt64Milliseconds(end - absl::Now()));
    if (left <= 0 || poll(&waiting, 1, left) != 1) break;
    char part[1024];
    const ssize_t count = recv(connection, part, sizeof(part), 0);
    if (count <= 0) break;
    head.append(part, static_cast<size_t>(count));
  }
  return head;
}

void Serve(int listener, const std::function<AgentMetrics()>& metrics) {
  constexpr timeval kPatience{.tv_sec = 2, .tv_usec = 0};
  while (true) {
    const OwnedFd connection(accept4(listener, nullptr, nullptr, SOCK_CLOEXEC));
    if (!connection.ok()) {
      // Of files there may be too many.
      if (errno != EINTR && errno != ECONNABORTED) absl::SleepFor(absl::Seconds(1));
      continue;
    }
    setsockopt(connection.get(), SOL_SOCKET, SO_SNDTIMEO, &kPatience, sizeof(kPatience));
    const std::string answer = AnswerHttp(ReadHead(connection.get()), metrics);
    // Less than a socket takes at once.
    (void)send(connection.get(), answer.data(), answer.size(), MSG_NOSIGNAL);
  }
}

}  // namespace

absl::Status ServeMetrics(const std::string& address, std::function<AgentMetrics()> metrics) {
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
    return absl::UnavailableError(
        absl::StrCat("--metrics-address: can't listen at ", address, ": ", std::strerror(errno)));
  }
  std::thread([descriptor = listener.Release(), metrics = std::move(metrics)] {
    Serve(descriptor, metrics);
  }).detach();
  return absl::OkStatus();
}

}  // namespace keelson::agent
