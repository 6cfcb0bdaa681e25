// Reaches the trash of each host over gRPC.
#pragma once

#include <string>
#include <vector>

#include "cluster/api/trash_calls.h"
#include "cluster/control/adapters/grpc_agents.h"
#include "cluster/control/adapters/offload.h"
#include "cluster/control/volumes/trash_seam.h"

namespace keelson::control {

// Each call occupies a thread until it ends, and cannot be cancelled. The arguments outlive this
// object, and this object outlives its calls.
class GrpcTrash final : public TrashAccess {
 public:
  GrpcTrash(const client::Client& client, GrpcAgents& agents) : client_(client), agents_(agents) {}

  Future<bool> Remove(api::HostAddress host, std::string name, Disposal disposal) override {
    return Offload(client_, [=, this] {
      return api::DeleteVolume(agents_.hosts(), host, {name, disposal == Disposal::kPurge});
    });
  }
  Future<std::vector<model::DeletedVolume>> List(api::HostAddress host,
                                                 absl::Duration timeout) override {
    return Offload(client_, [=, this] {
      const absl::Status reached = agents_.hosts().Reach(host, absl::Seconds(3));
      return reached.ok() ? api::ListTrash(agents_.hosts(), host, timeout) : reached;
    });
  }
  Future<Done> Undelete(api::HostAddress host, std::string id) override {
    return Offload(client_,
                   [=, this] { return DoneIfOk(api::Undelete(agents_.hosts(), host, id)); });
  }
  Future<Done> Purge(api::HostAddress host, std::string id) override {
    return Offload(client_, [=, this] { return DoneIfOk(api::Purge(agents_.hosts(), host, id)); });
  }

 private:
  const client::Client& client_;
  GrpcAgents& agents_;
};

}  // namespace keelson::control
