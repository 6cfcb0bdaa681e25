#include "cluster/agent/network/net_link.h"

#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"

namespace keelson::agent {
namespace {

model::ClusterPort PortAt(int64_t number, const std::string& protocol, const std::string& address) {
  const bool is_any = address.empty() || address == "::";
  return {{number, protocol}, is_any ? model::ClusterPort::kAnyAddress : address};
}

std::set<model::ClusterPort> PublishedPortsOf(const net::NetworkState& state) {
  std::set<model::ClusterPort> ports;
  for (const net::PublishedPort& port : state.ports) {
    const char* const protocol = port.protocol == net::Protocol::kTcp ? "tcp" : "udp";
    ports.insert(PortAt(port.port, protocol, port.address));
  }
  return ports;
}

}  // namespace

absl::StatusOr<std::string> AskOverSocket(const std::string& socket, const std::string& line) {
  constexpr timeval kTimeout{.tv_sec = 10, .tv_usec = 0};
  const auto failed = [&socket] {
    if (errno == EAGAIN) errno = ETIMEDOUT;
    return absl::UnavailableError(
        absl::StrCat(socket, ": ", std::generic_category().message(errno)));
  };
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (socket.size() >= sizeof(address.sun_path)) {
    return absl::InvalidArgumentError(absl::StrCat(socket, " is too long for a socket's path"));
  }
  std::memcpy(address.sun_path, socket.data(), socket.size());
  const int fd = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return failed();
  setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &kTimeout, sizeof(kTimeout));
  setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &kTimeout, sizeof(kTimeout));
  std::string answer;
  bool good = connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0;
  for (size_t sent = 0; good && sent < line.size();) {
    const ssize_t count = send(fd, line.data() + sent, line.size() - sent, MSG_NOSIGNAL);
    good = count > 0;
    if (good) sent += static_cast<size_t>(count);
  }
  while (good && answer.find('\n') == std::string::npos) {
    char part[4096];
    const ssize_t count = recv(fd, part, sizeof(part), 0);
    good = count > 0;
    if (good) answer.append(part, static_cast<size_t>(count));
  }
  const absl::Status status = good ? absl::OkStatus() : failed();
  close(fd);
  if (!status.ok()) return status;
  return answer.substr(0, answer.find('\n'));
}

NetLink::NetLink(client::EventLoop loop, engine::Workers& workers, std::string socket,
                 std::function<void(const net::NetworkReport& report)> applied)
    : loop_(std::move(loop)),
      workers_(workers),
      socket_(std::move(socket)),
      applied_(std::move(applied)) {}

void NetLink::Update(NetworkPlan plan, int64_t store_revision) {
  store_revision_ = store_revision;
  plan.state.revision = desired_.state.revision;
  if (desired_.state.revision == 0 || plan != desired_) {
    desired_ = std::move(plan);
    ++desired_.state.revision;
    if (!sending_) scope_.Spawn(SendUntilApplied());
    if (desired_.state.revision == 1) scope_.Spawn(RepeatForever());
  } else if (!sending_) {
    applied_store_revision_ = store_revision;
  }
}

Background NetLink::RepeatForever() {
  while (true) {
    KEELSON_AWAIT(loop_.Sleep(absl::Seconds(1)));
    if (!sending_ && loop_.Now() >= repeat_at_) scope_.Spawn(SendUntilApplied());
  }
}

Background NetLink::SendUntilApplied() {
  // The network process may be about to start.
  constexpr absl::Duration kRetryDelay = absl::Seconds(1);
  constexpr absl::Duration kSilenceIsProblem = absl::Seconds(5);
  client::EventLoop::Instant last_response = loop_.Now();
  sending_ = true;
  while (sending_) {
    const int64_t revision = desired_.state.revision;
    const int64_t store_revision = store_revision_;
    const bool encrypts = desired_.state.encrypts();
    std::set<model::ClusterPort> ports = PublishedPortsOf(desired_.state);
    const auto exchange = [socket = socket_, line = desired_.Line()] {
      const auto response = AskOverSocket(socket, line);
      return response.ok() ? net::ParseNetworkReport(*response) : response.status();
    };
    KEELSON_AWAIT_RESULT(report, workers_.Run(exchange));
    if (!report.ok()) {
      if (loop_.Now() - last_response >= kSilenceIsProblem) {
        net::NetworkReport silence;
        silence.problems.push_back(
            absl::StrCat("`kvagent net` does not respond: ", report.status().message()));
        applied_(silence);
      }
      KEELSON_AWAIT(loop_.Sleep(kRetryDelay));
      continue;
    }
    last_response = loop_.Now();
    for (const net::NetworkReport::FailedPort& failed : report->failed_ports)
      ports.erase(PortAt(failed.port, failed.protocol, failed.address));
    // A process that has a problem may have refused the state without trying its ports.
    if (report->problems.empty()) open_ports_ = std::move(ports);
    if (report->problems.empty() || !encrypts) encrypts_ = encrypts;
    tunnel_problem_ = report->tunnel_problem;
    const bool is_whole =
        report->problems.empty() && report->failed_ports.empty() && !tunnel_problem_;
    repeat_at_ = last_response + absl::Seconds(is_whole ? 20 : 1);
    applied_number_ = revision;
    sending_ = revision != desired_.state.revision;
    applied_store_revision_ = sending_ ? store_revision : store_revision_;
    applied_(*report);
  }
}

}  // namespace keelson::agent
