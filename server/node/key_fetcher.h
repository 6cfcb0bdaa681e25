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
  explicit KeyFetcher(Runner& runner) : runner_(runner) {}

  void NoteLookups(uint64_t all, uint64_t cold);
  bool is_active() const { return credit_ > 0; }
  void Fetch(const std::vector<raft::Entry>& entries, const storage::ReadViewPtr& view);
  // The number of entries after `applied` that wait for no fetch.
  size_t ReadyAfter(raft::Index applied) const;

 private:
  void StartJob(std::vector<raft::Entry> entries, const storage::ReadViewPtr& view);

  Runner& runner_;
  uint64_t credit_ = 0;              // lookups that may hit the cache before fetching stops
  std::deque<raft::Index> running_;  // the first entry of each job
  Lifetime lifetime_;
};

}  // namespace keelson::server
