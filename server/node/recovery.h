// Opens the store and the log of a data directory, and creates the core from them.
#pragma once

#include <memory>
#include <optional>

#include "server/node/log_repair.h"
#include "server/node/machine.h"
#include "server/node/node_context.h"
#include "storage/wal/wal.h"

namespace keelson::server {

struct Recovered {
  std::unique_ptr<storage::Wal> wal;
  std::unique_ptr<LogRepair> log_repair;
  std::unique_ptr<raft::Core> core;
  std::unique_ptr<Machine> machine;
  raft::Index ready_at;     // The member serves once it has applied this entry.
  absl::Status lost_store;  // The damage, if an empty store stands in for the real one.
  std::optional<uint64_t> unwritable_generation;  // Of a store that was opened on a full disk.
};

enum class DiskState { kHasRoom, kFull };

// Blocks. `context` outlives the result. REQUIRES: the directory is locked, and `context` has its
// identity.
absl::StatusOr<Recovered> Recover(NodeContext& context, DiskState disk);

}  // namespace keelson::server
