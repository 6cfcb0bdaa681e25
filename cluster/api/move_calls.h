// Both sides of proto/agents/moves.proto. All calls block.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "cluster/api/callers.h"
#include "cluster/api/host_client.h"
#include "cluster/drivers/engine/volume_api.h"
#include "cluster/drivers/rsync/copy.h"

namespace grpc {
class Service;
}  // namespace grpc

namespace keelson::api {

struct MovedTree {
  std::string move = {};
  std::string volume = {};
  bool deliveries = false;
  rsync::Writers writers = rsync::Writers::kRunning;
};

struct TreeListing {
  rsync::Listing listing = {};
  engine::Volume volume = {};  // Its labels and the options of its driver.
};

absl::StatusOr<TreeListing> ListTree(HostClient& hosts, const HostAddress& host,
                                     const MovedTree& tree);
// `hosts` outlives the result.
rsync::Source RemoteSource(HostClient& hosts, const HostAddress& host, const MovedTree& tree);

// Returns the tree with its path, if the host `caller` may read it now. Any thread.
using TreeLookup =
    std::function<absl::StatusOr<engine::Volume>(const std::string& caller, const MovedTree& tree)>;

// `callers` outlives the service.
std::unique_ptr<grpc::Service> MakeMoveService(Callers& callers, TreeLookup find_tree);

}  // namespace keelson::api
