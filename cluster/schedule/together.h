// Applications whose containers must, or should, run on one host.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/model/application.h"
#include "cluster/schedule/service.h"

namespace keelson::schedule {

// Returns a network of `application` that has a subnet or a fixed address. Such a network exists on
// one host, and the whole application runs there.
std::optional<std::string> SingleHostNetworkOf(const model::ApplicationSpec& application);

// All services of `application` as one, to find a host with capacity for them together.
Service WholeOf(const model::ApplicationSpec& application);

// The services that assume a single machine: a proxy that reads the engine's socket sees only the
// containers beside it, and a loopback port is open only on its own host.
struct Affinity {
  std::vector<std::string> anchors = {};  // Those that use the socket come first.
  bool engine_socket = false;             // The first one does.

  // Whether `service` fails to work if it runs apart from the anchors.
  bool Binds(const std::string& service) const;
  // Whether `service` is placed beside the anchors if it fits there.
  bool Attracts(const Service& service) const;
};
Affinity AffinityOf(const model::ApplicationSpec& application);

// Whether the service is an anchor because it mounts the engine's socket.
bool IsSocketAnchor(const model::ServiceSpec& spec);

}  // namespace keelson::schedule
