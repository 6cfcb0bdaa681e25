// Deliberate bugs of the scheduler that the simulator of hosts must catch. All off in a real build.
#pragma once

#include "base/mutant.h"

namespace keelson::schedule {

// Containers of an old release count as those of the new one.
KEELSON_DEFINE_MUTANT(kMutantOldReleaseCounts, "OLD_RELEASE_COUNTS");

// The former container of a slot stays beside the new one.
KEELSON_DEFINE_MUTANT(kMutantSecondOfSlotStays, "SECOND_OF_SLOT_STAYS");

// Of an application that was taken away the containers stay.
KEELSON_DEFINE_MUTANT(kMutantRemovedStays, "REMOVED_STAYS");

// The volumes that an image declares do not keep a container on its host.
KEELSON_DEFINE_MUTANT(kMutantImageVolumesTieNothing, "IMAGE_VOLUMES_TIE_NOTHING");

// A request for a new volume stays in force after it was granted.
KEELSON_DEFINE_MUTANT(kMutantNewVolumeSticks, "NEW_VOLUME_STICKS");

// An application gets a port that another one has.
KEELSON_DEFINE_MUTANT(kMutantPortsAreShared, "PORTS_ARE_SHARED");

// A service gets an address that another one has.
KEELSON_DEFINE_MUTANT(kMutantAddressesAreShared, "ADDRESSES_ARE_SHARED");

// A service gives up its address during each rollout.
KEELSON_DEFINE_MUTANT(kMutantAddressEndsWithRelease, "ADDRESS_ENDS_WITH_RELEASE");

// A host with a full disk gets new containers.
KEELSON_DEFINE_MUTANT(kMutantFullDiskGetsWork, "FULL_DISK_GETS_WORK");

// The tasks of a host that is live but broken are not replaced.
KEELSON_DEFINE_MUTANT(kMutantBrokenHostKeepsTasks, "BROKEN_HOST_KEEPS_TASKS");

// A move switches its records as soon as the services have stopped.
KEELSON_DEFINE_MUTANT(kMutantSwitchBeforeLastPass, "SWITCH_BEFORE_LAST_PASS");

}  // namespace keelson::schedule
