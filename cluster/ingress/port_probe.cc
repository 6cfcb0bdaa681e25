#include "cluster/ingress/port_probe.h"

#include <arpa/inet.h>
#include <sys/socket.h>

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
  std::set<std::string> refused;
  const auto refuses = [&](const haproxy::Server& server) {
    const int error = known.contains(server.name()) ? 0 : ConnectTo(server);
    if (error == 0) listening_.insert(server.name());
    return error == ECONNREFUSED;
  };
  for (const PlannedRoute& route : plan.routes) {
    for (const haproxy::Server& server : route.own) {
      if (refuses(server)) refused.insert(route.record.spec.name());
    }
    for (const haproxy::Server& server : route.starting) {
      if (refuses(server)) refused.insert(route.record.spec.name() + " " + server.address);
    }
  }
  return refused;
}

}  // namespace keelson::ingress
