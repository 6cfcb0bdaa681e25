#include "cluster/ingress/port_probe.h"

#include <arpa/inet.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "base/owned_fd.h"

namespace keelson::ingress {
namespace {

// Returns 0, or the error number.
int ConnectTo(const haproxy::Server& server) {
  const OwnedFd link(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const timeval timeout{.tv_sec = 0, .tv_usec = 100'000};
  setsockopt(link.get(), SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<uint16_t>(server.port));
  inet_pton(AF_INET, server.address.c_str(), &address.sin_addr);
  const auto* const generic = reinterpret_cast<const sockaddr*>(&address);
  return connect(link.get(), generic, sizeof address) == 0 ? 0 : errno;
}

}  // namespace

std::set<std::string> PortProbe::RefusedRoutes(const HostPlan& plan) {
  const std::set<std::string> known = std::exchange(listening_, {});
  const std::set<std::string> known_ids = std::exchange(probe_ids_, {});
  std::set<std::string> refused;
  for (const PlannedRoute& route : plan.routes) {
    // A new container may have the address of a former one.
    const bool is_unchanged = std::ranges::includes(known_ids, route.probe_ids);
    probe_ids_.insert(route.probe_ids.begin(), route.probe_ids.end());
    for (const haproxy::Server& server : route.own) {
      const int error = is_unchanged && known.contains(server.name()) ? 0 : ConnectTo(server);
      if (error == 0) listening_.insert(server.name());
      if (error == ECONNREFUSED) refused.insert(route.record.spec.name());
    }
  }
  return refused;
}

}  // namespace keelson::ingress
