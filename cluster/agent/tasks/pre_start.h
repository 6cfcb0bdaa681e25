// Runs the `pre_start` steps of a service. Each is a container of its own that borrows the volumes
// and the address of the service's container, which is created but has not started yet.
#pragma once

#include <functional>
#include <string>

#include "cluster/agent/network/local_networks.h"
#include "cluster/agent/tasks/task_table.h"
#include "cluster/drivers/engine/container_body.h"

namespace keelson::agent {

// Whether a step has to run before `container` starts.
bool NeedsPreStart(const model::Allocation& allocation, const engine::Container& container);

// The name of the container that runs the steps, by the id of the service's container.
std::string StepNameOf(const std::string& service_container);

struct PreStart {  // the references outlive the run
  client::EventLoop loop;
  engine::Link& link;
  TaskTable& tasks;
  LocalNetworks& networks;
  std::function<client::Future<std::string>(const model::ServiceSpec& spec)> fetch_image;
  model::Allocation allocation;
  engine::Container container;
  engine::ContainerOptions options;  // the network options of the service's container
};

// Runs the steps in order. Aborted, with the end of its output, if a step fails; Cancelled if the
// container is no longer to run. REQUIRES: the task is acting.
client::Future<Done> RunPreStartSteps(PreStart run);

// Removes a step's container, which remains if an agent ends during that step.
client::Future<Done> RemovePreStartStep(engine::Link& link, std::string service_container);

}  // namespace keelson::agent
