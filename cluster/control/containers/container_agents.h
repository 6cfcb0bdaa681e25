// The interface through which use cases inspect, measure and signal containers. The rules of
// seams.h apply.
#pragma once

#include <string>
#include <vector>

#include "cluster/api/container_client.h"
#include "cluster/control/seams.h"

namespace keelson::control {

// Every call fails within seconds if the host does not respond.
class ContainerAgents {
 public:
  using Address = api::HostAddress;

  virtual ~ContainerAgents() = default;

  virtual Future<std::vector<api::ContainerReport>> List(Address host, AppId app) = 0;
  virtual Future<api::ContainerUsage> Measure(Address host, std::string container) = 0;
  virtual Future<std::vector<api::UsageSample>> ReadUsageHistory(Address host, AppId app) = 0;
  virtual Future<api::ProcessTable> ListProcesses(Address host, std::string container) = 0;
  // AlreadyExists if the container does not run.
  virtual Future<Done> Signal(Address host, std::string container, std::string signal) = 0;
  virtual Future<Done> SetPaused(Address host, std::string container, bool paused) = 0;
  // AlreadyExists if a container uses the image.
  virtual Future<Done> RemoveImage(Address host, std::string name) = 0;
  // Whether the host's DNS, ports and proxy follow the store's `revision` within `timeout`.
  virtual Future<bool> AwaitNetwork(Address host, int64_t revision, absl::Duration timeout) = 0;
};

}  // namespace keelson::control
