// Creates a volume before its first container: an empty one for a backup, or one with the data that
// Docker Compose has left on this host.
#pragma once

#include <string>

#include "cluster/api/data_handler.h"
#include "cluster/drivers/engine/docker.h"
#include "proto/agents/data.pb.h"

namespace keelson::api {

// Whether `volume` can be the name of a directory of the application.
bool IsDirectoryOf(const model::AppId& app, const std::string& volume);

absl::Status CreateVolumeHere(const engine::Docker& docker, const DataHandler& handler,
                              const model::SlotId& slot,
                              const agents::v1::CreateVolumeRequest& request);

// Leaves out the containers of `docker compose run`.
absl::Status FindComposeMounts(const engine::Docker& docker,
                               const agents::v1::ComposeMountsRequest& request,
                               agents::v1::ComposeMountsResponse* response);

}  // namespace keelson::api
