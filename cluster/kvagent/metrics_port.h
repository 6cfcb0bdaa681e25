// GET /metrics over plain HTTP, one request a connection.
#pragma once

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "cluster/agent/agent_metrics.h"

namespace keelson::agent {

// Serves at `address` ("127.0.0.1:7601") for as long as the process lives. `metrics` is called on a
// thread of this port. The error names the flag.
absl::Status ServeMetrics(const std::string& address, std::function<AgentMetrics()> metrics);

}  // namespace keelson::agent
