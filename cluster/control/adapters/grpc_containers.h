// Reaches the containers of all hosts through the connections of GrpcAgents.
#pragma once

#include <string>
#include <vector>

#include "cluster/control/adapters/grpc_agents.h"
#include "cluster/control/containers/container_agents.h"

namespace keelson::control {

// Thread-safe. `client` and `agents` must outlive this object, and this object its calls.
class GrpcContainers final : public ContainerAgents {
 public:
  GrpcContainers(const client::Client& client, GrpcAgents& agents)
      : client_(client), agents_(agents) {}

  Future<std::vector<api::ContainerReport>> List(Address host, AppId app) override;
  Future<api::ContainerUsage> Measure(Address host, std::string container) override;
  Future<std::vector<api::UsageSample>> ReadUsageHistory(Address host, AppId app) override;
  Future<api::ProcessTable> ListProcesses(Address host, std::string container) override;
  Future<Done> Signal(Address host, std::string container, std::string signal) override;
  Future<Done> SetPaused(Address host, std::string container, bool paused) override;
  Future<Done> RemoveImage(Address host, std::string name) override;
  Future<bool> AwaitNetwork(Address host, int64_t revision, absl::Duration timeout) override;

 private:
  // Passes a ContainerClient to `call` on a thread of its own, if the host responds.
  template <typename Call>
  auto OnHost(const Address& host, Call call);

  const client::Client& client_;
  GrpcAgents& agents_;
};

}  // namespace keelson::control
