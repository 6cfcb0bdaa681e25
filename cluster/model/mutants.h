// Deliberate bugs that the simulator of hosts must catch. All are off in a real build.
#pragma once

#include "base/mutant.h"

namespace keelson::model {

// Failed probes between hosts have no consequence.
KEELSON_DEFINE_MUTANT(kMutantFailedProbesIgnored, "FAILED_PROBES_IGNORED");

// One failed probe is enough to blame its target.
KEELSON_DEFINE_MUTANT(kMutantOneProbeBlames, "ONE_PROBE_BLAMES");

}  // namespace keelson::model
