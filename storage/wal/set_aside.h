// The end of a damaged log, from its first damaged entry on: REPAIR.md.
#pragma once

#include <deque>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "storage/wal/salvage.h"

namespace keelson::storage {

// The promise of a log whose end is lost. No log is as up to date.
inline constexpr raft::EntryId kUnknownEnd{raft::Term(UINT64_MAX), raft::Index(UINT64_MAX)};

struct SetAside {
  // The log ended with this entry, or with one of an earlier term at this index.
  raft::EntryId promised;
  raft::Index commit;
  std::string cause;  // names the file and the offset
  // Consecutive. The front precedes the first damaged entry. Empty if the file is damaged, too.
  std::deque<SalvagedEntry> entries;

  // Returns null if `index` is outside of `entries`.
  SalvagedEntry* Find(raft::Index index);
};

absl::Status WriteSetAside(FileSystem& fs, const std::string& dir, WalIdentity identity,
                           const SetAside& aside);
// Returns nullopt if nothing is set aside, and DataLoss if both copies of the promise are damaged.
absl::StatusOr<std::optional<SetAside>> ReadSetAside(FileSystem& fs, const std::string& dir,
                                                     WalIdentity identity);
absl::Status RemoveSetAside(FileSystem& fs, const std::string& dir);

}  // namespace keelson::storage
