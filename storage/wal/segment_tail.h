// The unused end of a segment that an earlier process wrote: a start either appends there or
// returns the space to the file system (README.md, "What a start writes"). All functions block.
// `end` is the offset behind the last group of the segment that belongs to the log.
#pragma once

#include <cstdint>

#include "absl/status/statusor.h"
#include "storage/wal/segment.h"

namespace keelson::storage {

// Returns whether the area has sectors from `end` on, and no write has reached any of them.
absl::StatusOr<bool> HasUnwrittenTail(const Segment& segment, uint64_t end);

// Writes the group in [begin, end) again with the same bytes, and syncs it. After a failed sync the
// page cache may show a group that the disk lacks, and a sync alone would not write it.
// Returns ResourceExhausted if a copy-on-write file system is full.
absl::Status RewriteGroup(Segment& segment, uint64_t begin, uint64_t end);

// Truncates the file at `end` if that frees a quarter of it or more. Does nothing if a
// copy-on-write file system is full. REQUIRES: a durable group in a later segment follows `end`.
absl::Status TrimSegment(Segment& segment, uint64_t end);

}  // namespace keelson::storage
