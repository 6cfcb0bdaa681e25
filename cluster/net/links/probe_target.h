// A network namespace on the containers' bridge that has no process. The kernel responds to pings
// of its address, which thus test every hop of a packet for a container, even on an empty host.
// The namespace is named like its device on the bridge, and outlives the agent.
#pragma once

#include <cstdint>
#include <string>

#include "cluster/net/commands.h"
#include "cluster/net/links/interfaces.h"

namespace keelson::net {

inline constexpr char kProbeName[] = "keelson-probe";

struct ProbeTarget {
  std::string address = {};  // in a /24
  std::string gateway = {};
  int64_t mtu = 0;
};

// Replaces an existing target.
absl::Status CreateProbeTarget(Commands& commands, const Interfaces& interfaces,
                               const ProbeTarget& target);

// Does nothing if there is none.
void RemoveProbeTarget(Commands& commands);

}  // namespace keelson::net
