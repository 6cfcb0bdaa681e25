// Sizes and counts at which a member takes another path, and which no flag sets. No result of a
// request depends on them. The simulator shrinks them at random: tests/sim/THRESHOLDS.md.
#pragma once

#include <cstddef>

#include "raft/options.h"
#include "server/node/state_check.h"
#include "server/watch/watch_hub.h"
#include "storage/mvcc/mvcc_store.h"

namespace keelson::server {

struct Thresholds {
  // The node sets the fields of these four that follow from its seams and its other options.
  raft::Options core;
  storage::MvccOptions store;
  WatchOptions watch;
  StateCheck::Limits state_check;

  size_t many_changes = 8192;     // of one slice: too many to be handled one by one on the loop
  size_t leases_per_entry = 500;  // that expire, or whose remaining time is recorded
  size_t kept_range_bytes =
      4 << 20;  // A longer range is read twice: to measure it, and to send it.
};

}  // namespace keelson::server
