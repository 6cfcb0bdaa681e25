// Replaces a damaged log by its salvaged content: REPAIR.md.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "storage/wal/salvage.h"
#include "storage/wal/wal.h"

namespace keelson::storage {

struct RebuildOptions {
  // The last entry that the store holds durably.
  raft::EntryId applied{};
  // Returns whether peers may supply the damaged entries of this log. Unset means no.
  std::function<bool(const SalvagedLog&)> may_fetch = nullptr;
  std::string cause{};  // for SetAside::cause
};

// Rebuilds the log in `dir`. If entries after `applied` are damaged, the new log ends before the
// first one, and the rest is set aside (set_aside.h). Returns DataLoss and changes nothing if
// SalvageLog fails, or if such entries cannot be fetched. Blocks. REQUIRES: the log is not open.
absl::Status RebuildLog(FileSystem& fs, const std::string& dir, const WalOptions& options,
                        const RebuildOptions& rebuild);

// Wal::Open, which rebuilds a damaged log if it can and reports that in found->notes.
// The caller must honour what ReadSetAside returns afterwards.
absl::StatusOr<std::unique_ptr<Wal>> OpenOrRebuildLog(FileSystem* fs, const std::string& dir,
                                                      const WalOptions& options,
                                                      RebuildOptions rebuild, WalRecovery* found);

}  // namespace keelson::storage
