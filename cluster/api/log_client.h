// Asks an agent which logs of removed containers it has. HostClient::Logs reads them.
#pragma once

#include <vector>

#include "cluster/api/host_client.h"
#include "cluster/model/kept_log.h"

namespace keelson::api {

// Blocks. An agent of a version that keeps no logs has none.
absl::StatusOr<std::vector<model::KeptLog>> ListKeptLogsOn(HostClient& client,
                                                           const HostAddress& host,
                                                           const model::AppId& app);

}  // namespace keelson::api
