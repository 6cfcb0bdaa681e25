// Deliberate bugs of an agent that the simulator of hosts must catch. All off in a real build.
#pragma once

#include "base/mutant.h"

namespace keelson::agent {

// An exclusive container starts like any other, without its lock.
KEELSON_DEFINE_MUTANT(kMutantLockNotTaken, "LOCK_NOT_TAKEN");

// Exclusive containers end long after their host has lost their locks.
KEELSON_DEFINE_MUTANT(kMutantGuardTooLate, "GUARD_TOO_LATE");

// The container of a stopped service keeps running.
KEELSON_DEFINE_MUTANT(kMutantStoppedRunsOn, "STOPPED_RUNS_ON");

// An agent leaves in the store the states that an earlier agent reported for removed containers.
KEELSON_DEFINE_MUTANT(kMutantOldStatesStay, "OLD_STATES_STAY");

// An agent stops the containers that it finds before it knows the desired state.
KEELSON_DEFINE_MUTANT(kMutantUnknownIsUnwanted, "UNKNOWN_IS_UNWANTED");

// Exited containers without an allocation are never removed.
KEELSON_DEFINE_MUTANT(kMutantLeftoversStay, "LEFTOVERS_STAY");

// Containers that a restored store does not know are stopped.
KEELSON_DEFINE_MUTANT(kMutantForgottenIsUnwanted, "FORGOTTEN_IS_UNWANTED");

// After its first resync, an agent relies on its engine's events alone.
KEELSON_DEFINE_MUTANT(kMutantEventsAlone, "EVENTS_ALONE");

// A volume that the host has lost is created again, empty.
KEELSON_DEFINE_MUTANT(kMutantLostVolumeStartsEmpty, "LOST_VOLUME_STARTS_EMPTY");

// A container starts on a volume to which one that is stopping still writes.
KEELSON_DEFINE_MUTANT(kMutantRemovedWriterIgnored, "REMOVED_WRITER_IGNORED");

// A volume starts empty although hosts have not reported to a restored store yet.
KEELSON_DEFINE_MUTANT(kMutantRestoreAwaitsNoHost, "RESTORE_AWAITS_NO_HOST");

// Containers that have stopped with their engine are still reported as ready.
KEELSON_DEFINE_MUTANT(kMutantEngineDownStaysReady, "ENGINE_DOWN_STAYS_READY");

// All containers count as stopped when their engine is down, although they may run on.
KEELSON_DEFINE_MUTANT(kMutantLiveRestoreIgnored, "LIVE_RESTORE_IGNORED");

// A power loss destroys the description of an entry of the trash.
KEELSON_DEFINE_MUTANT(kMutantTrashEntryNotSynced, "TRASH_ENTRY_NOT_SYNCED");

// The trash erases an entry before its time is over.
KEELSON_DEFINE_MUTANT(kMutantTrashExpiresAtOnce, "TRASH_EXPIRES_AT_ONCE");

// A mirrored volume is deleted at once.
KEELSON_DEFINE_MUTANT(kMutantMirrorSkipsTrash, "MIRROR_SKIPS_TRASH");

// The data that a restore has replaced is deleted at once.
KEELSON_DEFINE_MUTANT(kMutantRestoreSkipsTrash, "RESTORE_SKIPS_TRASH");

// An agent forgets the undeletion that the agent before it has begun.
KEELSON_DEFINE_MUTANT(kMutantUndeletionNotResumed, "UNDELETION_NOT_RESUMED");

// A conversion omits the pass after the containers have stopped.
KEELSON_DEFINE_MUTANT(kMutantConversionSkipsLastPass, "CONVERSION_SKIPS_LAST_PASS");

// The repeated commit of a restore exchanges the directories again.
KEELSON_DEFINE_MUTANT(kMutantRestoreExchangesTwice, "RESTORE_EXCHANGES_TWICE");

// A restore uses files that were fetched before a power loss.
KEELSON_DEFINE_MUTANT(kMutantUnsyncedFetchTrusted, "UNSYNCED_FETCH_TRUSTED");

}  // namespace keelson::agent
