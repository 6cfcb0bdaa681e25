// ICMP echo requests of a chosen size.
#pragma once

#include <chrono>
#include <cstddef>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace keelson::net {

struct Echo {
  std::string address = {};  // IPv4
  size_t size = 0;           // of the whole IP packet
};

// Sends all requests at once, and returns for each whether its reply arrived within `timeout`.
// Blocks. Fails only if the process may not open a raw socket.
absl::StatusOr<std::vector<bool>> Ping(const std::vector<Echo>& echoes,
                                       std::chrono::milliseconds timeout);

}  // namespace keelson::net
