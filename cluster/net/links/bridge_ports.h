// What the service addresses need to know of the containers' bridge.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "cluster/net/links/interfaces.h"

namespace keelson::net {

struct BridgePorts {
  std::optional<std::string> mac = {};  // Of the bridge; absent if there is no bridge.
  // Input for `ip -batch` that lets each port receive its own packets. With the kernel's module
  // br_netfilter, a container reaches itself through its service's address only in this mode.
  std::string enable_hairpin = {};
};

// `links` is the output of `ip -json -details link show`.
BridgePorts ReadBridgePorts(std::string_view links, const Interfaces& interfaces);

}  // namespace keelson::net
