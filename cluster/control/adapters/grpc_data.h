// Reads a project's data from this machine's disk, and sends it to the agents over gRPC.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/control/adapters/grpc_agents.h"
#include "cluster/control/data/data_seam.h"

namespace keelson::control {

// Each call occupies a thread until it ends, and cannot be cancelled. The arguments outlive this
// object, and this object outlives its calls.
class GrpcData final : public DataAccess {
 public:
  GrpcData(const client::Client& client, std::optional<GrpcAgents>& agents)
      : client_(client), agents_(agents) {}

  Future<content::Manifest> Scan(std::string path, TransferCallback progress) override;
  Future<content::Outcome> SendContent(api::HostAddress host, api::ContentOffer offer,
                                       TransferCallback progress) override;
  Future<Done> CreateVolume(api::HostAddress host, api::VolumeCreation volume) override;
  Future<std::vector<api::ComposeMount>> ListComposeMounts(api::HostAddress host, AppId app,
                                                           api::ComposeAction action) override;

 private:
  api::HostClient& hosts();

  const client::Client& client_;
  std::optional<GrpcAgents>& agents_;
};

}  // namespace keelson::control
