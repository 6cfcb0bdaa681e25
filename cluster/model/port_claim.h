// The record that gives a port of the whole cluster to one application.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "cluster/model/port_spec.h"

namespace keelson::model {

// A port at which the port proxy of every host listens: "80/tcp/0.0.0.0".
struct ClusterPort {
  static constexpr char kAnyAddress[] = "0.0.0.0";

  PortId id = {};
  std::string address = kAnyAddress;

  // Whether a host cannot listen at both.
  bool Overlaps(const ClusterPort& other) const;
  std::string ToString() const;
  static std::optional<ClusterPort> Parse(std::string_view text);
  friend auto operator<=>(const ClusterPort&, const ClusterPort&) = default;
};

// Nothing for a host port, and for a port without a fixed outer number.
std::optional<ClusterPort> ClusterPortOf(const PortSpec& port);

// places/_/ports/PORT, written by the scheduler.
struct PortClaim {
  AppId app = {};
  std::string service = {};
  Origin origin = {};
  friend bool operator==(const PortClaim&, const PortClaim&) = default;
};
std::string ToJson(const PortClaim& claim);
absl::StatusOr<PortClaim> ReadPortClaim(std::string_view json);

}  // namespace keelson::model
