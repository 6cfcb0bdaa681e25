// The conditions that an operator should hear of. This function has no effect.
#pragma once

#include <map>
#include <string>

#include "cluster/model/event_records.h"

namespace keelson::events {

// By an id that stays the same while the condition lasts.
using Alerts = std::map<std::string, model::StoredEvent>;

Alerts AlertsOf(const model::ClusterView& view, model::Millis now);

}  // namespace keelson::events
