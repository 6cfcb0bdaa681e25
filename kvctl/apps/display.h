// Formats values that several commands print.
#pragma once

#include <string>

#include "cluster/model/task_status.h"

namespace keelson::kvctl {

// Returns "3 min" or "2 days"; the empty text if `since` is not set.
std::string AgeOf(model::Millis since);

// Returns "TEXT (for 3 min)".
std::string WithAge(const std::string& text, model::Millis since);

// Returns "web 1", or "watch on h2" for a global service.
std::string TaskName(const model::SlotId& slot, const std::string& host);

// Returns "ready", or else the name of the phase.
const char* ReadinessName(model::Phase phase, bool ready);

}  // namespace keelson::kvctl
