// The host name of a slot with data. Programs like RabbitMQ name their files after it, so it must
// outlast the container. Volume::hostnames keeps it with the data.
#pragma once

#include <string>

#include "cluster/model/volume.h"

namespace keelson::model {

// Whether Keelson chooses the host name of the allocation's container, provided that it has data.
bool KeepsHostname(const Allocation& allocation);

// "db-1-3fa9c1": the host name of a slot whose data has none recorded. Data depends on the result,
// so the formula never changes.
std::string DefaultHostname(const SlotId& slot);

// Returns the host names of the slots of the volume's owner, for the same slots of `app`.
StringMap HostnamesFor(const AppId& app, const Volume& volume);

}  // namespace keelson::model
