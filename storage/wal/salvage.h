// Reads what is intact in a log that recovery has refused: REPAIR.md.
#pragma once

#include <cstdint>
#include <deque>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "raft/entry.h"
#include "raft/ready.h"
#include "storage/wal/recovery.h"

namespace keelson::storage {

// One index of a salvaged log.
struct SalvagedEntry {
  raft::Entry entry;      // the term is none if it is unknown
  bool has_head = false;  // type and checksum are known
  bool intact = false;
};

struct SalvagedLog {
  raft::HardState hard;
  // The front is the log's base, whose content is not needed. The back is the last entry.
  std::deque<SalvagedEntry> entries;
  std::set<std::string> damaged_files;  // paths
  uint64_t highest_group = 0;
  uint64_t highest_sequence = 0;
  // Later entries, terms and votes may be lost. `hard.commit` is the last entry that is certain.
  bool end_is_lost = false;

  // Whether no entry after the base is damaged or lost.
  bool IsComplete() const;
};

// Reads the segments `names` of plan.dir and changes nothing. The base of the result lies after
// all damaged entries up to `applied`, which the store holds durably. Returns DataLoss if the term,
// the vote or the end of the log is unknown, unless a file is truncated.
absl::StatusOr<SalvagedLog> SalvageLog(const SegmentPlan& plan,
                                       const std::vector<std::string>& names,
                                       const DurableEvidence& evidence, raft::EntryId applied);

}  // namespace keelson::storage
