// Chooses the outer numbers of ports that the compose file leaves open: "80" and "8000-8010:80".
#pragma once

#include <set>
#include <string>

#include "absl/status/status.h"
#include "cluster/model/cluster_view.h"

namespace keelson::control {

// Whether the deployment has to choose the port's number. The engine chooses that of a host port.
bool NeedsNumber(const model::PortSpec& port);

// The choice depends only on the stored records, so `plan` shows the numbers that `up` takes.
class PortAssignment {
 public:
  PortAssignment(const model::ClusterView& view, const model::ApplicationSpec& application);

  // Sets PortSpec::assigned. A port keeps the number that it has in `stored`, which may be null.
  // ResourceExhausted if all numbers of a range are taken.
  absl::Status Assign(const std::string& service, const model::ServiceSpec* stored,
                      model::ServiceSpec* spec);

 private:
  absl::Status Choose(const std::string& service, model::PortSpec* port);

  const model::AppId app_;
  std::set<model::PortId>
      fixed_;  // The ports that the compose file names, and those just assigned.
  std::set<model::PortId> taken_;  // The ports of all applications and of other programs.
};

}  // namespace keelson::control
