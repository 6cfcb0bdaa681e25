// Sizes and counts at which a member takes another path, and which no flag sets. No result of a
// request depends on them. The simulator shrinks them at random: tests/sim/THRESHOLDS.md.
#pragma once

#include <cstddef>
#include <cstdint>

#include "raft/options.h"
#include "server/lease/lease_table.h"
#include "server/node/entry_lookup.h"
#include "server/node/state_check.h"
#include "server/watch/watch_hub.h"
#include "storage/mvcc/mvcc_store.h"
#include "storage/snapshot/receiver.h"
#include "storage/wal/log_index.h"

namespace keelson::server {

struct Thresholds {
  // The node sets the fields of these four that follow from its seams and its other options.
  raft::Options core;
  storage::MvccOptions store;
  WatchOptions watch;
  StateCheck::Limits state_check;

  LeaseWork lease_work;
  RepairLimits log_repair;
  size_t many_changes = 8192;     // of one slice: too many to be handled one by one on the loop
  size_t leases_per_entry = 500;  // that expire, or whose remaining time is recorded
  // A longer range is read twice: to measure it, and to send it.
  size_t kept_range_bytes = 4 << 20;
  size_t puts_in_an_entry = 32;
  size_t gets_in_a_batch = 16;  // that are read beside the loop
  // Beyond this backlog the loop reads again, which holds the clients back.
  size_t max_gets_on_lane = 2048;
  uint64_t verify_bytes = 8 << 20;  // One job verifies whole files of about this size.
  uint64_t log_mark_bytes = storage::LogIndex::kMarkBytes;
  uint64_t snapshot_sync_bytes = storage::SnapshotReceiver::kSyncBytes;
};

}  // namespace keelson::server
