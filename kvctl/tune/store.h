// Measures the members' disks and links, and derives the store's timeouts.
#pragma once

#include "kvctl/cli/command.h"

namespace keelson::kvctl {

struct StoreTimeouts {
  int64_t heartbeat_ms = 0;
  int64_t election_ms = 0;
};

// From the 99th percentiles of the slowest member. Neither falls below its default.
StoreTimeouts TimeoutsFor(double sync_ms, double round_trip_ms);

ExitCode TuneStore(Invocation& invocation);

}  // namespace keelson::kvctl
