// Reads the keys of new entries into the store's cache while the log syncs, so that the loop does
// not wait for the disk when it applies them. It works only while keys have lately missed the
// cache. Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <vector>

#include "raft/entry.h"
#include "server/seams/beside.h"
#include "server/seams/seams.h"
#include "storage/mvcc/read_view.h"

namespace keelson::server {

class KeyFetcher {
 public:
  KeyFetcher(Runner& runner, int64_t timeout_ticks) : runner_(runner), timeout_(timeout_ticks) {}

  void NoteLookups(uint64_t all, uint64_t cold);
  void Tick() { idle_ticks_ = running_.empty() ? 0 : idle_ticks_ + 1; }
  bool is_active() const { return credit_ > 0 && !hangs(); }
  void Fetch(const std::vector<raft::Entry>& entries, const storage::ReadViewPtr& view);
  // The number of entries after `applied` that wait for no fetch.
  size_t ReadyAfter(raft::Index applied) const;

 private:
  // No entry waits for a hung fetch, or the member would seem healthy while it applies nothing. The
  // loop then reads the keys itself, and the other members replace a leader that hangs there.
  bool hangs() const { return idle_ticks_ >= timeout_; }
  void StartJob(std::vector<raft::Entry> entries, const storage::ReadViewPtr& view);

  Runner& runner_;
  const int64_t timeout_;
  int64_t idle_ticks_ = 0;           // since a job has ended
  uint64_t credit_ = 0;              // lookups that may hit the cache before fetching stops
  std::deque<raft::Index> running_;  // the first entry of each job
  Lifetime lifetime_;
};

}  // namespace keelson::server
