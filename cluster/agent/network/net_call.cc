#include "cluster/agent/network/net_call.h"

#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "cluster/net/process/hand_over.h"

namespace keelson::agent {

NetCall::NetCall(std::string socket, std::string line, Timeouts timeouts)
    : socket_(std::move(socket)), line_(std::move(line)), timeouts_(timeouts) {}

absl::StatusOr<std::optional<std::string>> NetCall::Await() {
  const absl::StatusOr<std::string> response = Exchange();
  if (response.ok()) return std::optional(*response);
  if (!absl::IsDeadlineExceeded(response.status()) || !connection_.ok()) return response.status();
  if (++timeout_count_ >= kMaxTimeouts) {
    return absl::DeadlineExceededError(
        absl::StrCat("it has not applied a change within ",
                     absl::FormatDuration(timeout_count_ * timeouts_.response)));
  }
  // The thread that serves the ports and DNS responds to this, and never waits for a program.
  NetCall who(socket_, std::string(net::kWho) + "\n", {timeouts_.liveness, timeouts_.liveness});
  if (const auto alive = who.Exchange(); !alive.ok()) return alive.status();
  return std::optional<std::string>();
}

absl::Status NetCall::Send() {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (socket_.size() >= sizeof(address.sun_path)) {
    return absl::InvalidArgumentError(absl::StrCat(socket_, " is too long for a socket's path"));
  }
  std::memcpy(address.sun_path, socket_.data(), socket_.size());
  OwnedFd fd(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  if (!fd.ok()) return LastError();
  const timeval to_receive = absl::ToTimeval(timeouts_.response);
  const timeval to_send = absl::ToTimeval(timeouts_.response + timeouts_.liveness);
  setsockopt(fd.get(), SOL_SOCKET, SO_RCVTIMEO, &to_receive, sizeof(to_receive));
  setsockopt(fd.get(), SOL_SOCKET, SO_SNDTIMEO, &to_send, sizeof(to_send));
  if (connect(fd.get(), reinterpret_cast<const sockaddr*>(&address), sizeof(address)) != 0)
    return LastError();
  for (size_t sent = 0; sent < line_.size();) {
    const ssize_t count = send(fd.get(), line_.data() + sent, line_.size() - sent, MSG_NOSIGNAL);
    if (count <= 0) return LastError();
    sent += static_cast<size_t>(count);
  }
  connection_ = std::move(fd);
  return absl::OkStatus();
}

absl::StatusOr<std::string> NetCall::Exchange() {
  if (!connection_.ok()) {
    if (absl::Status sent = Send(); !sent.ok()) return sent;
  }
  while (received_.find('\n') == std::string::npos) {
    std::array<char, 4096> part{};
    const ssize_t count = recv(connection_.get(), part.data(), part.size(), 0);
    if (count == 0) errno = ECONNRESET;
    if (count <= 0) return LastError();
    received_.append(part.data(), static_cast<size_t>(count));
  }
  return received_.substr(0, received_.find('\n'));
}

absl::Status NetCall::LastError() const {
  const bool is_timeout = errno == EAGAIN;
  const std::string cause = std::generic_category().message(is_timeout ? ETIMEDOUT : errno);
  return {is_timeout ? absl::StatusCode::kDeadlineExceeded : absl::StatusCode::kUnavailable,
          absl::StrCat(socket_, ": ", cause)};
}

}  // namespace keelson::agent
