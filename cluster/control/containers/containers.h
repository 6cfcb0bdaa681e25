// Lists the containers of an application as Docker Compose sees them, and acts on them directly.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/control/containers/container_agents.h"
#include "cluster/control/containers/tasks.h"

namespace keelson::control {

// The state of a container whose host is lost or does not respond.
inline constexpr char kUnknownState[] = "unknown";

struct Container {
  TaskLocation task = {};
  std::string name = {};     // "shop-web-1"
  std::string service = {};  // for a job, the service that it was made from
  model::Allocation allocation = {};
  model::TaskStatus status = {};
  std::string host_address = {};  // without a port
  // As the engine reports it. If the engine was not asked, only the fields that the store has.
  api::ContainerReport report = {};
  absl::Status unreachable = {};  // the cause of kUnknownState
  bool has_successor = false;     // its slot has a later container

  bool IsActive() const {
    return report.state == "running" || report.state == "paused" || report.state == "restarting";
  }
};

// Returns the containers of `services` and their jobs, sorted by name, without asking an engine. An
// empty list selects all services. The latest container of a slot has the slot's name. An earlier
// one is listed last, with its id before that name, and only until it exits.
std::vector<Container> ContainersIn(const model::ClusterView& view, const AppId& app,
                                    const std::vector<std::string>& services = {});

// The same, with the reports of the engines. The store's knowledge stands in if the user has no
// access to agents, or if an agent is too old. An unknown application has no containers.
Future<std::vector<Container>> ListContainers(const Context& context, AppId app,
                                              std::vector<std::string> services);

// Returns the ports of the container: those of the port proxy, and those that its engine has.
std::vector<api::PortBinding> BindingsOf(const Container& container);

// These try every container, and return the last failure. An exited container is no failure.
Future<Done> SignalContainers(const Context& context, std::vector<Container> containers,
                              std::string signal);
Future<Done> SetContainersPaused(const Context& context, std::vector<Container> containers,
                                 bool paused);

Future<api::ProcessTable> ListProcesses(const Context& context, const Container& container);

// Removes the images from all live hosts. Returns those that a container still uses.
Future<std::vector<std::string>> RemoveImages(const Context& context, AppId app,
                                              std::vector<std::string> names);

// Returns the agents' interface for containers, or the reason why this user cannot use it.
absl::StatusOr<ContainerAgents*> ContainerAgentsOf(const Context& context);

}  // namespace keelson::control
