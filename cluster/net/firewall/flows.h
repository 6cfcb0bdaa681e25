// The connections that the kernel tracks. Each keeps the container that its first packet was sent
// to, so the entry must be deleted before a caller can reach another container.
#pragma once

#include <functional>

#include "absl/status/status.h"
#include "cluster/net/firewall/service_addresses.h"

namespace keelson::net {

struct Flow {
  bool is_tcp = false;
  Ipv4 requested;        // the destination that the caller chose
  Ipv4 reached;          // the same after translation
  bool is_open = false;  // It is a TCP connection that neither end has begun to close.
};

class FlowTable {
 public:
  virtual ~FlowTable() = default;

  // Deletes the IPv4 entries for which `is_stale` returns true. Blocks.
  virtual absl::Status DeleteIf(const std::function<bool(const Flow&)>& is_stale) = 0;
};

// A TCP connection lasts as long as its container exists. Other flows have no end that a container
// could wait for, so they move as soon as new ones go elsewhere.
bool IsStale(const Flow& flow, const Subnet& range, const ServiceTargets& targets);

}  // namespace keelson::net
