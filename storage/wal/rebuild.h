// Replaces a damaged log by its salvaged content: README.md, "Salvage".
#pragma once

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "storage/wal/wal.h"

namespace keelson::storage {

// Rebuilds the log in `dir` if no entry after `applied` is lost, and if term and vote are known.
// The store must hold `applied` durably. Otherwise returns DataLoss and changes nothing.
// Blocks. REQUIRES: the log is not open.
absl::Status RebuildLog(FileSystem& fs, const std::string& dir, const WalOptions& options,
                        raft::EntryId applied);

// Wal::Open, which rebuilds a damaged log if it can and reports that in found->notes.
absl::StatusOr<std::unique_ptr<Wal>> OpenOrRebuildLog(FileSystem* fs, const std::string& dir,
                                                      const WalOptions& options,
                                                      raft::EntryId applied, WalRecovery* found);

}  // namespace keelson::storage
