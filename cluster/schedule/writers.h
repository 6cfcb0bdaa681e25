// Keeps a new container from writing to data that a container of another slot, or one on a lost
// host, may still write to. The slot's own containers on live hosts are left to `stop_first`.
#pragma once

#include <optional>
#include <string>

#include "cluster/schedule/slots.h"

namespace keelson::schedule {

// Returns a task that writes to the data of `service`, although the release no longer has its
// service. This is the case after a rename. Once that allocation is gone, the agent lets the new
// container wait until the old one has stopped.
const AppTask* RemovedWriter(const SlotTable& table, const ServiceSlots& service);

// Returns the reason why `slot` must not get its new container yet.
std::optional<std::string> OtherWriter(const SlotTable& table, const ServiceSlots& service,
                                       const Slot& slot);

}  // namespace keelson::schedule
