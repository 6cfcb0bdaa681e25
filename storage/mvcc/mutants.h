// Deliberate bugs, built in by -DKEELSON_MUTANT_<NAME>, that tests and the simulator must catch.
#pragma once

#include "base/mutant.h"

namespace keelson::storage {

// The applied index becomes durable apart from the data it stands for.
#ifdef KEELSON_MUTANT_APPLIED_APART
inline constexpr bool kMutantAppliedApart = true;
#else
KEELSON_DEFINE_MUTANT(kMutantAppliedApart, "APPLIED_APART");
#endif

// History is physically dropped although the compaction revision is not flushed yet: neither does
// the store look at what is flushed, nor does the node flush first.
#ifdef KEELSON_MUTANT_DROP_BEFORE_FLUSH
inline constexpr bool kMutantDropBeforeFlush = true;
#else
KEELSON_DEFINE_MUTANT(kMutantDropBeforeFlush, "DROP_BEFORE_FLUSH");
#endif

// The pointer to a received snapshot is switched before its files are synced.
#ifdef KEELSON_MUTANT_MARKER_BEFORE_FILES
inline constexpr bool kMutantMarkerBeforeFiles = true;
#else
KEELSON_DEFINE_MUTANT(kMutantMarkerBeforeFiles, "MARKER_BEFORE_FILES");
#endif

// The first puts after a flush lose their last byte: the states of members drift apart.
#ifdef KEELSON_MUTANT_FLUSH_LOSES_BYTE
inline constexpr bool kMutantFlushLosesByte = true;
#else
KEELSON_DEFINE_MUTANT(kMutantFlushLosesByte, "FLUSH_LOSES_BYTE");
#endif

// A flush writes the first version that a key has got since the last one, not the newest.
#ifdef KEELSON_MUTANT_OVERWRITE_NOT_FLUSHED
inline constexpr bool kMutantOverwriteNotFlushed = true;
#else
KEELSON_DEFINE_MUTANT(kMutantOverwriteNotFlushed, "OVERWRITE_NOT_FLUSHED");
#endif

// The cache evicts versions that are not flushed yet.
#ifdef KEELSON_MUTANT_EVICT_UNFLUSHED
inline constexpr bool kMutantEvictUnflushed = true;
#else
KEELSON_DEFINE_MUTANT(kMutantEvictUnflushed, "EVICT_UNFLUSHED");
#endif

// A range misses new keys while they are being flushed.
#ifdef KEELSON_MUTANT_RANGE_SKIPS_FROZEN
inline constexpr bool kMutantRangeSkipsFrozen = true;
#else
KEELSON_DEFINE_MUTANT(kMutantRangeSkipsFrozen, "RANGE_SKIPS_FROZEN");
#endif

// A range shows a new key as it was created, although it has been overwritten since.
#ifdef KEELSON_MUTANT_RANGE_SHOWS_FIRST_VERSION
inline constexpr bool kMutantRangeShowsFirstVersion = true;
#else
KEELSON_DEFINE_MUTANT(kMutantRangeShowsFirstVersion, "RANGE_SHOWS_FIRST_VERSION");
#endif

// A large value is removed once it is overwritten, although the history still needs it.
#ifdef KEELSON_MUTANT_VALUE_DIES_WHEN_REPLACED
inline constexpr bool kMutantValueDiesWhenReplaced = true;
#else
KEELSON_DEFINE_MUTANT(kMutantValueDiesWhenReplaced, "VALUE_DIES_WHEN_REPLACED");
#endif

}  // namespace keelson::storage
