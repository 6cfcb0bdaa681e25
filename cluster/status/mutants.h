// Deliberate bugs that the simulator of hosts must catch. All are off in a real build.
#pragma once

#include "base/mutant.h"

namespace keelson::status {

// The services of a release that has become ready are not checked again.
KEELSON_DEFINE_MUTANT(kMutantReadyReleaseTrusted, "READY_RELEASE_TRUSTED");
// A service that a user has stopped counts as down.
KEELSON_DEFINE_MUTANT(kMutantStoppedServiceIsDown, "STOPPED_SERVICE_IS_DOWN");

}  // namespace keelson::status
