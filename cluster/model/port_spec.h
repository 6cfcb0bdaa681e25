// A port of a service, and the one definition of where it is reachable.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "cluster/model/ids.h"
#include "cluster/model/origin.h"

namespace keelson::model {

enum class PortMode { kIngress, kHost };
std::span<const std::string_view> NamesOf(PortMode);

// The outer side of a port: one number, or a range from which the engine picks a free port.
struct PublishedPort {
  std::optional<int64_t> number = {};
  std::string range = {};  // "8000-8010"; set if `number` is not.

  std::string ToString() const;
  friend bool operator==(const PublishedPort&, const PublishedPort&) = default;
};

struct PortSpec {
  int64_t target = 0;
  std::optional<PublishedPort> published = {};
  std::string host_ip = {};
  std::string protocol = "tcp";
  PortMode mode = PortMode::kIngress;
  // The outer number that a deployment chose for a port of the cluster without a fixed one.
  std::optional<int64_t> assigned = {};
  // The port proxy may open the port although each host's DNS server has the same number.
  bool beside_dns = false;
  Origin origin = {};
  friend bool operator==(const PortSpec&, const PortSpec&) = default;
};
void Describe(Fields<PortSpec>& field);

enum class PortScope {
  kCluster,   // The port proxy of every host accepts connections.
  kHost,      // The engine of the container's host does.
  kLoopback,  // The same, but only from that host.
};
PortScope ScopeOf(const PortSpec& port);

// Whether the engine opens the port on the container's own host, which only one container can do.
inline bool IsHostPort(const PortSpec& port) { return ScopeOf(port) != PortScope::kCluster; }

inline PortId TargetOf(const PortSpec& port) { return {port.target, port.protocol}; }

// Returns nothing if the port has neither a fixed nor an assigned outer number.
std::optional<PortId> PublishedOf(const PortSpec& port);

}  // namespace keelson::model
