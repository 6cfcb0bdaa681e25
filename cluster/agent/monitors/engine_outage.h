// Keeps the statuses of this host's tasks true while the engine does not respond.
//
// The silence of the engine says nothing about its containers. They stop with a stock engine, but
// run on with live-restore, or if the engine hangs or is killed. Only the kernel knows.
#pragma once

#include <set>
#include <string>

#include "cluster/agent/monitors/sensors.h"
#include "cluster/agent/store/host_report.h"
#include "cluster/agent/tasks/containers.h"

namespace keelson::agent {

// Loop thread only. It lives as long as the loop runs anything.
class EngineOutage {
 public:
  struct Parts {  // all outlive it
    engine::Workers& workers;
    Sensors& sensors;
    const model::ClusterView& view;
    const LocalState& local;
    Containers& containers;
    HostReport& report;
  };

  EngineOutage(const Parts& parts, std::string host) : parts_(parts), host_(std::move(host)) {}

  // Reports the containers without a process as stopped. Gives up those that are no longer desired,
  // so that their successors need not wait; they are removed when the engine is back.
  // REQUIRES: the view is complete, and the local state has its allocations.
  client::Future<Done> Update();

 private:
  // The status that this agent has reported, or else the one that its predecessor has left.
  TaskStatuses KnownStatuses() const;
  bool MayGiveUp(const model::AllocationId& id) const;

  const Parts parts_;
  const std::string host_;
};

}  // namespace keelson::agent
