// Deliberate bugs of the node that the simulator must catch. All off in a real build.
#pragma once

#include "base/mutant.h"

namespace keelson::server {

// An age is counted from when a stamp came back, not from when it was made.
#ifdef KEELSON_MUTANT_AGE_SINCE_RECEIPT
inline constexpr bool kMutantAgeSinceReceipt = true;
#else
KEELSON_DEFINE_MUTANT(kMutantAgeSinceReceipt, "AGE_SINCE_RECEIPT");
#endif

// An age is counted from a stamp whose index is not applied yet.
#ifdef KEELSON_MUTANT_AGE_BEFORE_APPLIED
inline constexpr bool kMutantAgeBeforeApplied = true;
#else
KEELSON_DEFINE_MUTANT(kMutantAgeBeforeApplied, "AGE_BEFORE_APPLIED");
#endif

// An age leaves out that the clock may be slow.
#ifdef KEELSON_MUTANT_AGE_WITHOUT_DRIFT
inline constexpr bool kMutantAgeWithoutDrift = true;
#else
KEELSON_DEFINE_MUTANT(kMutantAgeWithoutDrift, "AGE_WITHOUT_DRIFT");
#endif

// Whoever waits for a revision waits no longer than the turn.
#ifdef KEELSON_MUTANT_MIN_REVISION_PASSED
inline constexpr bool kMutantMinRevisionPassed = true;
#else
KEELSON_DEFINE_MUTANT(kMutantMinRevisionPassed, "MIN_REVISION_PASSED");
#endif

// A log is taken for the member's own wherever it is found, and a missing one for a new one.
#ifdef KEELSON_MUTANT_FOREIGN_LOG_TAKEN
inline constexpr bool kMutantForeignLogTaken = true;
#else
KEELSON_DEFINE_MUTANT(kMutantForeignLogTaken, "FOREIGN_LOG_TAKEN");
#endif

// A log is cut at its first damaged entry.
#ifdef KEELSON_MUTANT_DAMAGED_ENTRIES_CUT
inline constexpr bool kMutantDamagedEntriesCut = true;
#else
KEELSON_DEFINE_MUTANT(kMutantDamagedEntriesCut, "DAMAGED_ENTRIES_CUT");
#endif

// A damaged entry is dropped as soon as one peer lacks it.
#ifdef KEELSON_MUTANT_ONE_DENIAL_DROPS_ENTRY
inline constexpr bool kMutantOneDenialDropsEntry = true;
#else
KEELSON_DEFINE_MUTANT(kMutantOneDenialDropsEntry, "ONE_DENIAL_DROPS_ENTRY");
#endif

// The empty store that stands in for a lost one is used like a real one.
#ifdef KEELSON_MUTANT_LOST_STORE_SERVES
inline constexpr bool kMutantLostStoreServes = true;
#else
KEELSON_DEFINE_MUTANT(kMutantLostStoreServes, "LOST_STORE_SERVES");
#endif

// The entries after a received state are not applied to it.
#ifdef KEELSON_MUTANT_REPAIR_SKIPS_LOG
inline constexpr bool kMutantRepairSkipsLog = true;
#else
KEELSON_DEFINE_MUTANT(kMutantRepairSkipsLog, "REPAIR_SKIPS_LOG");
#endif

// Two puts of one entry get each other's responses.
#ifdef KEELSON_MUTANT_GROUP_ANSWERS_SWAPPED
inline constexpr bool kMutantGroupAnswersSwapped = true;
#else
KEELSON_DEFINE_MUTANT(kMutantGroupAnswersSwapped, "GROUP_ANSWERS_SWAPPED");
#endif

}  // namespace keelson::server
