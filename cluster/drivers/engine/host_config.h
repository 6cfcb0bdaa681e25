// The part of a container's settings that Docker calls HostConfig. For container_body.cc.
#pragma once

#include "cluster/drivers/engine/body_writer.h"
#include "cluster/drivers/engine/container_body.h"

namespace keelson::engine {

BodyWriter HostConfigOf(const model::ServiceSpec& spec, const ContainerOptions& options);

}  // namespace keelson::engine
