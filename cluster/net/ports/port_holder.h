// Which program holds a port of this host.
#pragma once

#include <cstdint>
#include <string>

#include "cluster/net/network_state.h"
#include "cluster/net/ports/port_problem.h"

namespace keelson::net {

// "nginx (process 812)", or "" if that can't be found out. Reads `proc`, which may take a while.
std::string HolderOf(Protocol protocol, uint16_t port, const std::string& proc = "/proc");

// Why the port is not open, for people: "held by nginx (process 812)".
std::string Explain(const PortProblem& problem);

}  // namespace keelson::net
