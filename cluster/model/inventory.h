// Lists of volumes and published ports, derived from the records, the host reports and the specs.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/model/cluster_view.h"

namespace keelson::model {

// One host's copy of a volume.
struct VolumeCopy {
  enum class State {
    kValid,
    kOutdated,  // Another copy is the valid one, or was removed. No container starts on this one.
    kMissing,   // The host should have the valid copy, but has lost it or has left the cluster.
  };
  std::string name = {};
  std::string host = {};
  std::set<ServiceId> users = {};  // The services that mount it on that host.
  State state = State::kValid;
  std::optional<Volume> record = {};  // Absent if no agent has reported a use yet.
  friend bool operator==(const VolumeCopy&, const VolumeCopy&) = default;
};

// Sorted by name, then by host.
std::vector<VolumeCopy> VolumesIn(const ClusterView& view);

// Whether the host of `volume` no longer has it. A host that is merely lost still has it.
bool IsMissing(const ClusterView& view, const std::string& name, const Volume& volume);

// The volumes of `allocation`, including those of its image that have a record.
std::vector<DataMount> AllDataOf(const ClusterView& view, const Allocation& allocation);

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
