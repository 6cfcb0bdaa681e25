// Translates between the records of a mirror and its driver.
#pragma once

#include <string>

#include "cluster/mirror/context.h"
#include "cluster/mirror/steps.h"

namespace keelson::mirror {

Device DeviceOf(const std::string& data_directory, const std::string& name,
                const model::Mirror& record);
// Without the secret. An address is empty if its host has not reported one.
Peering PeeringOf(const Context& context, const model::Mirror& record);

// The driver's part of a step. It does nothing for kConnect, which needs the secret.
DriverCall CallOf(Step step, const Device& device, const model::Mirror& record);
Future<DeviceState> ObserveDevice(const Context& context, Device device);
model::MirrorReport ReportOf(const DeviceState& state);

// Whether the container mounts a volume of the mirror.
bool Uses(const model::ClusterView& view, const model::Allocation& allocation,
          const std::string& mirror);

}  // namespace keelson::mirror
