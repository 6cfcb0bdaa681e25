// The names and labels of an allocation's container. Running containers and existing volumes carry
// them, so their forms never change.
#pragma once

#include <string>
#include <vector>

#include "cluster/drivers/engine/container.h"
#include "cluster/model/allocation.h"

namespace keelson::agent {

// "shop-web-1", unless the service sets `container_name`.
std::string ContainerNameOf(const model::Allocation& allocation);

// The names that resolve to the container in one of its networks.
std::vector<std::string> DnsNamesOf(const model::Allocation& allocation,
                                    const model::NetworkAttachment& attachment);

engine::Labels LabelsOf(const model::Allocation& allocation);

// The hooks that LabelsOf recorded. Returns none if the label is missing or unreadable.
std::vector<model::Hook> PreStopHooksOf(const engine::Container& container);

// Returns the service's mounts together with the VOLUMEs of its image. Anonymous volumes are named
// after the slot, so that the slot's next container finds the same data.
std::vector<model::MountSpec> MountsOf(const model::Allocation& allocation,
                                       const std::vector<std::string>& image_volumes);

}  // namespace keelson::agent
