// The volumes of applications, and the hosts that have them.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "cluster/api/host_client.h"
#include "cluster/model/cluster_view.h"
#include "kvctl/cli/command.h"

namespace keelson::kvctl {

struct VolumeHome {
  std::string name = {};
  api::HostAddress host = {};
  bool host_is_lost = false;
  std::vector<std::string> users = {};  // "shop/db"
};

// All there are, by name and host.
std::vector<VolumeHome> VolumesOn(const model::ClusterView& view);

// Those that `application`, called `app`, has made: its own volumes, data, and what its containers
// have without a name.
std::vector<VolumeHome> VolumesOfApplication(const model::ClusterView& view, const std::string& app,
                                             const JsonValue& application);

// With all data in them; tells of each. The failure is that of the last one that could not go.
absl::Status RemoveVolumes(Invocation& invocation, const std::vector<VolumeHome>& volumes);

}  // namespace keelson::kvctl
