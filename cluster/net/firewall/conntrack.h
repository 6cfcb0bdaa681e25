// The kernel's table of connections, through netlink.
#pragma once

#include "cluster/net/firewall/flows.h"

namespace keelson::net {

// Any thread. It needs CAP_NET_ADMIN.
class Conntrack final : public FlowTable {
 public:
  absl::Status DeleteIf(const std::function<bool(const Flow&)>& is_stale) override;

  // Whether a TCP connection to `container` is open. False if the table cannot be read. Blocks.
  static bool HasOpenConnection(Ipv4 container);
};

}  // namespace keelson::net
