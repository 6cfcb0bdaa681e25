#include "cluster/agent/probe.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <optional>
#include <string>

namespace keelson::agent {
namespace {

struct ProbedPort {
  int64_t number = 0;
  bool required = true;  // a port that is only exposed may never be opened
};

std::optional<ProbedPort> PortToProbe(const model::ServiceSpec& spec) {
  for (const model::PortSpec& port : spec.ports) {
    if (port.protocol != "tcp") continue;
    return port.target != 0 ? std::optional(ProbedPort{port.target, true}) : std::nullopt;
  }
  for (const std::string& text : spec.expose) {
    const auto port = model::PortId::Parse(text);
    if (port && port->protocol != "udp") return ProbedPort{port->number, false};
  }
  return std::nullopt;
}

// Blocks for at most `timeout`.
bool AcceptsConnection(const std::string& address, int64_t port, absl::Duration timeout) {
  sockaddr_in to{};
  to.sin_family = AF_INET;
  to.sin_port = htons(static_cast<uint16_t>(port));
  if (inet_pton(AF_INET, address.c_str(), &to.sin_addr) != 1) return false;
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return false;
  bool connected = connect(fd, reinterpret_cast<const sockaddr*>(&to), sizeof(to)) == 0;
  if (!connected && errno == EINPROGRESS) {
    pollfd waiting{.fd = fd, .events = POLLOUT, .revents = 0};
    int error = 1;
    socklen_t size = sizeof(error);
    connected = poll(&waiting, 1, static_cast<int>(absl::ToInt64Milliseconds(timeout))) == 1 &&
                getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) == 0 && error == 0;
  }
  close(fd);
  return connected;
}

}  // namespace

bool NeedsProbe(const Task& task) {
  const std::optional<engine::Container>& container = task.observed.container;
  return task.desired && !task.desired->stopped && container &&
         container->run == engine::Container::Run::kRunning &&
         container->health == engine::Container::Health::kNone && !task.observed.probe_passed;
}

client::Future<bool> Probe(const Task& task, client::EventLoop::Instant now,
                           engine::Workers& workers) {
  constexpr absl::Duration kOptionalPortTimeout = absl::Seconds(10);
  KEELSON_CHECK(NeedsProbe(task), "only a running container without a health check is probed");
  const model::ServiceSpec& spec = *task.desired->spec;
  const engine::Container& container = *task.observed.container;
  const bool host_network = spec.network_mode.kind == model::NamespaceMode::Kind::kHost;
  const std::string address = host_network ? "127.0.0.1" : container.address;
  const std::optional<ProbedPort> port = address.empty() ? std::nullopt : PortToProbe(spec);
  const absl::Duration uptime = now - task.started_at;
  // A container that has exited before has to stay up for longer.
  const absl::Duration min_uptime = container.restarts > 0 ? kStableAfter : absl::Seconds(1);
  const bool up_long_enough =
      port ? !port->required && uptime >= kOptionalPortTimeout : uptime >= min_uptime;
  return workers.Run([address, port, up_long_enough]() -> absl::StatusOr<bool> {
    return up_long_enough || (port && AcceptsConnection(address, port->number, absl::Seconds(1)));
  });
}

}  // namespace keelson::agent
