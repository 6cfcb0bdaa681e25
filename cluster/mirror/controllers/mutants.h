// Deliberate bugs of the mirrors' protocol that the simulator must catch. All off in a real build.
#pragma once

#include "base/mutant.h"

namespace keelson::mirror {

// A fail-over does not ask whether the copy is current.
KEELSON_DEFINE_MUTANT(kMutantStaleCopyPromoted, "STALE_COPY_PROMOTED");

// A primary resumes its writes before the store has the copy as stale.
KEELSON_DEFINE_MUTANT(kMutantAcknowledgedBeforeFence, "ACKNOWLEDGED_BEFORE_FENCE");

// The record of a restored store becomes valid without the hosts' reports.
KEELSON_DEFINE_MUTANT(kMutantRestoredMirrorTrusted, "RESTORED_MIRROR_TRUSTED");

}  // namespace keelson::mirror
