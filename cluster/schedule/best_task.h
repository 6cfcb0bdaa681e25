// Decides which container of a slot stays, if the slot has several.
#pragma once

#include <optional>
#include <string>

#include "cluster/schedule/action.h"
#include "cluster/schedule/slots.h"

namespace keelson::schedule {

// Returns the current task that has come furthest, or null if the slot needs a new one. Only a task
// on the `required` host qualifies. If the choice changes later, `decision` gets that time.
const SlotTask* BestTaskOf(const ServiceSlots& service, const Slot& slot,
                           const std::optional<std::string>& required, model::Millis now,
                           Decision* decision);

// Returns the youngest ready task of an earlier release, or null. It serves until its successor is
// ready, so the slot needs no other task of an earlier release.
const SlotTask* PredecessorIn(const Slot& slot);

}  // namespace keelson::schedule
