// The line with which the network process responds to a state. ParseNetworkReport reads it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "cluster/net/ports/port_problem.h"

namespace keelson::net {

// Blocks if `ports` is not empty, since it searches for the programs that hold them.
std::string StateResponse(int64_t revision, const std::vector<PortProblem>& ports,
                          const std::vector<std::string>& problems, const absl::Status& tunnel);

// For a state that cannot be read.
std::string StateRefusal(const std::string& error);

}  // namespace keelson::net
