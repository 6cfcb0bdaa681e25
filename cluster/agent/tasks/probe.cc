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

#include "base/await.h"
#include "base/owned_fd.h"
#include "cluster/drivers/engine/exec_api.h"
#include "cluster/drivers/engine/start_check.h"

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

// Returns the `start_interval` while the engine has no result of the health check.
std::optional<absl::Duration> PendingStartInterval(const Task& task) {
  const std::optional<engine::Container>& container = task.observed.container;
  if (!task.desired || !container || container->health != engine::Container::Health::kStarting)
    return std::nullopt;
  const std::optional<model::HealthcheckSpec>& check = task.desired->spec->healthcheck;
  return check ? check->start_interval : std::nullopt;
}

// The API cannot end a process. A check that hangs is therefore polled, so that it occupies no
// worker, and no further one starts beside it.
client::Future<bool> RunStartCheck(client::EventLoop loop, engine::Link& link,
                                   std::string container, client::EventLoop::Instant started_at) {
  KEELSON_AWAIT_VALUE(check, link.Run(engine::InspectStartCheck(container)));
  const client::EventLoop::Instant began = loop.Now();
  if (!check || began - started_at >= check->start_period) co_return false;
  const engine::ExecOptions options{.command = check->command};
  KEELSON_AWAIT_VALUE(exec, link.Run(engine::CreateExec(container, options)));
  KEELSON_AWAIT_OK(link.Run(engine::StartDetachedExec(exec)));
  while (loop.Now() - started_at < check->start_period) {
    KEELSON_AWAIT_VALUE(exit_code, link.Run(engine::InspectExec(exec)));
    const absl::Duration taken = loop.Now() - began;
    if (exit_code) co_return *exit_code == 0 && taken <= check->timeout;
    const absl::Duration delay = std::clamp(taken / 4, absl::Milliseconds(50), absl::Seconds(1));
    KEELSON_AWAIT(loop.Sleep(delay));
  }
  co_return false;
}

}  // namespace

bool NeedsProbe(const Task& task) {
  const std::optional<engine::Container>& container = task.observed.container;
  return task.desired && !task.desired->stopped && container &&
         container->run == engine::Container::Run::kRunning &&
         (container->health == engine::Container::Health::kNone || PendingStartInterval(task)) &&
         (!task.observed.probe_passed || task.was_ready);
}

absl::Duration ProbeInterval(const Task& task, absl::Duration uptime) {
  if (const auto interval = PendingStartInterval(task))
    return std::max(*interval, absl::Milliseconds(250));
  if (uptime >= kProbeTimeout) return absl::Seconds(1);
  return std::clamp(uptime / 4, absl::Milliseconds(25), absl::Milliseconds(250));
}

client::Future<bool> Probe(const Task& task, const client::EventLoop& loop, engine::Link& link,
                           engine::Workers& workers) {
  constexpr absl::Duration kOptionalPortTimeout = absl::Seconds(10);
  KEELSON_CHECK(NeedsProbe(task), "only a running container that is not ready is probed");
  const model::ServiceSpec& spec = *task.desired->spec;
  const engine::Container& container = *task.observed.container;
  if (PendingStartInterval(task)) return RunStartCheck(loop, link, container.id, task.started_at);
  const bool host_network = spec.network_mode.kind == model::NamespaceMode::Kind::kHost;
  const std::string address = host_network ? "127.0.0.1" : container.address;
  const ProbedPorts ports = address.empty() ? ProbedPorts() : PortsToProbe(spec);
  const absl::Duration uptime = loop.Now() - task.started_at;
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
