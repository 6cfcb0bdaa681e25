// Ends the programs that run in a container although the engine reports it as stopped.
//
// Docker saves that a container runs only after containerd has started it. If Docker is killed in
// between, the next one neither stops nor adopts the program (moby/moby#40613). The program then
// writes to its volumes even after the container's removal, and Docker 20.10 fails every further
// start with "id already in use".
#pragma once

#include <vector>

#include "cluster/agent/agent_log.h"
#include "cluster/agent/background.h"
#include "cluster/agent/monitors/sensors.h"
#include "cluster/drivers/engine/link.h"
#include "cluster/drivers/engine/workers.h"
#include "cluster/model/ids.h"

namespace keelson::agent {

struct StraySearch {  // the references outlive the future
  client::EventLoop loop;
  engine::Link& link;
  engine::Workers& workers;
  Sensors& sensors;
  AgentLog log = {};
};

// Searches Keelson's containers and those of their `pre_start` steps. Yields the allocations whose
// own container had such a program. Fails if the engine gives no response.
client::Future<std::vector<model::AllocationId>> EndStrayProcesses(StraySearch search);

}  // namespace keelson::agent
