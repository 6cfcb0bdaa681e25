// The volumes and published ports of the cluster. These records are derived from host reports and
// allocations, so every reader of the view sees the same ones.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "cluster/model/cluster_view.h"

namespace keelson::model {

// One host's copy of named local data.
struct Volume {
  std::string name = {};
  std::string host = {};
  std::set<ServiceId> users = {};  // The services that mount it on that host.
  friend bool operator==(const Volume&, const Volume&) = default;
};

// Sorted by name, then by host.
std::vector<Volume> VolumesIn(const ClusterView& view);

// A port that a service publishes.
struct Port {
  ServiceId owner = {};
  PublishedPort published = {};
  std::string protocol = {};
  PortScope scope = PortScope::kCluster;
  friend bool operator==(const Port&, const Port&) = default;
};

std::vector<Port> PortsOf(const ApplicationSpec& application);

}  // namespace keelson::model
