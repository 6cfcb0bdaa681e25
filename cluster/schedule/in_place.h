// The facts for an update in place: the new container fits only where the old one is, so the old
// one stops first. Without that, such a rollout would wait for ever.
#pragma once

#include "cluster/schedule/slots.h"
#include "cluster/schedule/usage_index.h"

namespace keelson::schedule {

// Whether the service's reservations fit on the host of `old` once that task is gone.
bool HasCapacityWithout(const UsageIndex& usage, const AppTask& old, const Service& service);

// The number of slots whose new container is not ready yet.
int64_t CountStarting(const ServiceSlots& service);

// The time until which a slot of any application that has two containers is expected to free the
// capacity of one. An overlap that lasts longer, as after a failed update, is not awaited.
model::Millis EndOfOverlaps(const model::ClusterView& cluster);

}  // namespace keelson::schedule
