// Reports the keys of a project that have no effect, or that keep it from running.
#pragma once

#include "cluster/compose/findings.h"

namespace keelson::compose {

// Any key that begins with "x-" is valid in a compose file. This function also reports those that
// look like one of Keelson's keys, but are misspelt or stand in the wrong place.
void ReportVerdicts(const Node& model, Findings* findings);

}  // namespace keelson::compose
