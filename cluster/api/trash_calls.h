// Both ends of proto/agents/trash.proto. All functions block; any thread.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "cluster/api/host_client.h"
#include "cluster/model/deleted_volume.h"

namespace grpc {
class Service;
}

namespace keelson::api {

class Authorizer;

struct VolumeDeletion {
  std::string name = {};
  bool purge = false;
};

// As in agent::Trash. A change returns once the store knows it.
struct TrashHandler {
  std::function<absl::StatusOr<bool>(const VolumeDeletion&)> remove = {};
  std::function<absl::StatusOr<std::vector<model::DeletedVolume>>()> list = {};
  using Change = std::function<absl::Status(const model::DeletedVolume&)>;
  Change undelete = {};
  Change purge = {};
};

// The arguments outlive the result.
std::unique_ptr<grpc::Service> MakeTrashService(const Authorizer& authorizer,
                                                const TrashHandler& handler);

// An agent without a trash responds with Unimplemented.
absl::StatusOr<bool> DeleteVolume(HostClient& hosts, const HostAddress& host,
                                  const VolumeDeletion& deletion);
absl::StatusOr<std::vector<model::DeletedVolume>> ListTrash(HostClient& hosts,
                                                            const HostAddress& host,
                                                            absl::Duration timeout);
absl::Status Undelete(HostClient& hosts, const HostAddress& host, const std::string& id);
absl::Status Purge(HostClient& hosts, const HostAddress& host, const std::string& id);

}  // namespace keelson::api
