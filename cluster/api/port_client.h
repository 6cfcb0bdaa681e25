// Asks an agent which published ports its host listens on.
#pragma once

#include <set>

#include "cluster/api/host_client.h"
#include "cluster/model/port_claim.h"

namespace keelson::api {

// Blocks for two seconds at most. Unimplemented for an agent of release 8a4b631.
absl::StatusOr<std::set<model::ClusterPort>> ListOpenPortsOn(HostClient& client,
                                                             const HostAddress& host,
                                                             const model::AppId& app);

}  // namespace keelson::api
