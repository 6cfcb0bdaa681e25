// Says of compactions what tools wait for in etcd's log, where it does not come from the compaction
// itself: that one which the end of a process interrupted is done, and that the members' data was
// compared after one.
#pragma once

#include <cstdint>
#include <optional>

#include "base/logger.h"

namespace keelson::server {

// Loop thread only.
class CompactionLog {
 public:
  // `logger` outlives it.
  explicit CompactionLog(const Logger* logger) : logger_(logger) {}

  // `compact_revision` of the store, below 1 if it was never compacted; `walks` is how often this
  // member, as the leader, has compared all data. Compares them with those of the last call.
  void Look(int64_t compact_revision, uint64_t walks);

 private:
  const Logger* logger_;
  std::optional<int64_t> compacted_;  // at the last look
  // A walk that is under way at a compaction has begun before it: the second one counts.
  std::optional<uint64_t> compared_at_;
};

}  // namespace keelson::server
