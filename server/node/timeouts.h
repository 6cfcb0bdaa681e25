// Fits timeouts that were chosen for the default election timeout to a longer one, by which an
// operator states that the network or the disks are slow. A shorter one shortens none of them.
#pragma once

#include <algorithm>
#include <chrono>

#include "server/seams/seams.h"

namespace keelson::server {

inline constexpr Duration kDefaultElectionTimeout = std::chrono::seconds(1);

// For a timeout that detects a failure.
constexpr Duration ScaleTimeout(Duration timeout, Duration election_timeout) {
  constexpr std::chrono::milliseconds kUnit(1);
  return timeout * (std::max(election_timeout, kDefaultElectionTimeout) / kUnit) /
         (kDefaultElectionTimeout / kUnit);
}

// The time to add to the timeouts of requests, so that they outlast an election.
constexpr Duration ElectionSlack(Duration election_timeout) {
  return 2 * std::max(election_timeout - kDefaultElectionTimeout, Duration(0));
}

}  // namespace keelson::server
