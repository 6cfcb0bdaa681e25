// The surroundings that all parts of a node share: its seams, settings, identity and metrics.
#pragma once

#include <functional>

#include "server/node/node.h"
#include "server/node/peer_port.h"
#include "server/node/write_limits.h"

namespace keelson::server {

// Loop thread only.
struct NodeContext : NodeSeams {
  NodeOptions options;  // Opening the node fits them to the disk.
  // Logs the error and stops the node.
  const std::function<void(const absl::Status&)> fatal;
  const WriteLimits write_limits =
      WriteLimits::For(options.append_window_bytes, options.flush_after_bytes);
  Identity identity = {};
  uint64_t boot_id = 0;
  bool stopped = false;
  PeerPort peers = {};
  SlowLog slow_log{logger, options.slow_apply};
  NodeTimes times = {};
  NodeCounters counters = {};

  // The current time, whereas Loop::Now may be the time at which the turn began.
  Instant Live() const { return {static_cast<int64_t>(loop->LiveMicros()) * 1000}; }
};

}  // namespace keelson::server
