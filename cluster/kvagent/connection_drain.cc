#include "cluster/kvagent/connection_drain.h"

#include <optional>

#include "cluster/net/firewall/conntrack.h"

namespace keelson::agent {
namespace {

bool HasReadyReplica(const model::ClusterView& view, const std::string& host,
                     const std::string& address) {
  for (const auto* const own : view.TasksOn(host)) {
    const std::optional<model::TaskStatus>& status = own->second.status;
    if (!status || status->address != address || !status->slot) continue;
    for (const auto* const entry : view.TasksOf(status->slot->app())) {
      const model::Task& other = entry->second;
      if (entry != own && other.allocation && !other.allocation->stopped && other.status &&
          other.status->ready() && other.allocation->slot.service == status->slot->service) {
        return true;
      }
    }
  }
  return false;
}

}  // namespace

client::Future<Done> AwaitOpenConnections(PeerAgents::Parts parts, std::string host,
                                          std::string address) {
  constexpr absl::Duration kMaxWait = absl::Seconds(2);
  constexpr absl::Duration kPollInterval = absl::Milliseconds(50);
  const client::EventLoop::Instant deadline = parts.loop.Now() + kMaxWait;
  const auto is_connected = [container = net::Ipv4::Parse(address)]() -> absl::StatusOr<bool> {
    return container && net::Conntrack::HasOpenConnection(*container);
  };
  while (HasReadyReplica(parts.view, host, address) && parts.loop.Now() < deadline) {
    KEELSON_AWAIT_VALUE(connected, parts.workers.Run(is_connected));
    if (!connected) break;
    KEELSON_AWAIT(parts.loop.Sleep(kPollInterval));
  }
  co_return Done();
}

}  // namespace keelson::agent
