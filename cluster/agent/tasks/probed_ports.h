// The ports at which the readiness probe looks for a container's program.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "cluster/model/service_spec.h"

namespace keelson::agent {

// A container is failing if none of its required ports has accepted a connection after this time.
// The probe continues, so the container can still become ready.
inline constexpr absl::Duration kProbeTimeout = absl::Minutes(2);

struct ProbedPorts {
  std::vector<int64_t> numbers = {};
  bool required = false;  // ports that are only exposed may never be opened

  // "80 or 443"
  std::string ToString() const;
};

// The targets of the service's TCP `ports`, or else its exposed TCP ports. Of consecutive ports,
// only the first 16 count, so that a wide range neither floods the container nor hides a port.
ProbedPorts PortsToProbe(const model::ServiceSpec& spec);

}  // namespace keelson::agent
