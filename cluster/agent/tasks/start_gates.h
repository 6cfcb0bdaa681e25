// After a reboot, the engine starts containers by their restart policy, even on an unmounted disk
// or an outdated copy. A container with data therefore mounts a gate: a link to a directory in
// memory. A reboot leaves the link dangling, so the engine cannot start the container until the
// agent has checked its data. After a crash, the engine restarts it without the agent.
//
// A gate that has no link is open, because the engine creates the missing source of this mount.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cluster/agent/disk.h"
#include "cluster/agent/tasks/local_state.h"
#include "cluster/model/volume.h"

namespace keelson::agent {

// The links are in this folder of DATA-DIR/logs. The agent of d3e5289 deletes unknown entries there
// when it starts, so no gate stays closed after a downgrade.
inline constexpr char kGatesFolder[] = "gates";

// Whether the engine would start the container by itself on data that must not be lost.
bool NeedsGate(const model::Allocation& allocation, const std::vector<model::DataMount>& data);

// Whether an error of the engine says that a closed gate has prevented a start.
bool NamesGate(std::string_view error);

// Loop thread only.
class StartGates {
 public:
  // `disk` outlives it. A reboot empties the directory `memory`.
  StartGates(Disk& disk, const std::string& data_directory, const std::string& memory);

  model::MountSpec MountOf(const model::AllocationId& id) const;
  // Lets the container start until the next reboot. If a disk is full, the gate may stay open for
  // longer.
  void Open(const model::AllocationId& id) const;
  // Leaves the gate open for good.
  void Remove(const model::AllocationId& id) const;
  void RetainOnly(const Allocations& allocations) const;

 private:
  Disk& disk_;
  const std::string links_;
  const std::string targets_;
};

}  // namespace keelson::agent
