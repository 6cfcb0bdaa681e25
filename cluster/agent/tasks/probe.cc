#include "cluster/agent/tasks/probe.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <optional>
#include <string>
#include <vector>

#include "base/owned_fd.h"

namespace keelson::agent {
namespace {

// Tries all ports at once, since a firewall may keep one silent.
// Gives up after `timeout` of silence.
bool AnyAcceptsConnection(const std::string& address, const std::vector<int64_t>& ports,
                          absl::Duration timeout) {
  sockaddr_in to{};
  to.sin_family = AF_INET;
  if (inet_pton(AF_INET, address.c_str(), &to.sin_addr) != 1) return false;
  std::vector<OwnedFd> sockets;
  std::vector<pollfd> pending;
  for (const int64_t port : ports) {
    to.sin_port = htons(static_cast<uint16_t>(port));
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) continue;
    sockets.emplace_back(fd);
    if (connect(fd, reinterpret_cast<const sockaddr*>(&to), sizeof(to)) == 0) return true;
    if (errno == EINPROGRESS) pending.push_back({.fd = fd, .events = POLLOUT, .revents = 0});
  }
  const auto millis = static_cast<int>(absl::ToInt64Milliseconds(timeout));
  while (!pending.empty() && poll(pending.data(), pending.size(), millis) > 0) {
    for (const pollfd& one : pending) {
      if (one.revents == POLLOUT) return true;
    }
    std::erase_if(pending, [](const pollfd& one) { return one.revents != 0; });
  }
  return false;
}

}  // namespace

bool NeedsProbe(const Task& task) {
  const std::optional<engine::Container>& container = task.observed.container;
  return task.desired && !task.desired->stopped && container &&
         container->run == engine::Container::Run::kRunning &&
         container->health == engine::Container::Health::kNone && !task.observed.probe_passed;
}

absl::Duration ProbeInterval(absl::Duration uptime) {
  if (uptime >= kProbeTimeout) return absl::Seconds(1);
  return std::clamp(uptime / 4, absl::Milliseconds(25), absl::Milliseconds(250));
}

client::Future<bool> Probe(const Task& task, client::EventLoop::Instant now,
                           engine::Workers& workers) {
  constexpr absl::Duration kOptionalPortTimeout = absl::Seconds(10);
  KEELSON_CHECK(NeedsProbe(task), "only a running container without a health check is probed");
  const model::ServiceSpec& spec = *task.desired->spec;
  const engine::Container& container = *task.observed.container;
  const bool host_network = spec.network_mode.kind == model::NamespaceMode::Kind::kHost;
  const std::string address = host_network ? "127.0.0.1" : container.address;
  const ProbedPorts ports = address.empty() ? ProbedPorts() : PortsToProbe(spec);
  const absl::Duration uptime = now - task.started_at;
  // A container that has exited before has to stay up for longer.
  const absl::Duration min_uptime = container.restarts > 0 ? kStableAfter : absl::Seconds(1);
  const bool up_long_enough = !ports.numbers.empty()
                                  ? !ports.required && uptime >= kOptionalPortTimeout
                                  : uptime >= min_uptime;
  return workers.Run([address, ports, up_long_enough]() -> absl::StatusOr<bool> {
    return up_long_enough || AnyAcceptsConnection(address, ports.numbers, absl::Seconds(1));
  });
}

}  // namespace keelson::agent
