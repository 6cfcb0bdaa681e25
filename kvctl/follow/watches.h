// The source's revisions, whole and in order, from watches of all keys.
//
// etcd gives a watcher that has fallen behind only 1,000 revisions each 100 ms, which is less than
// it can write. That limit is one of each watcher, so several watches read a backlog side by side.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "kvctl/follow/side.h"

namespace keelson::kvctl::follow {

using Revisions = std::vector<v1::FollowRevision>;

// The size at which a batch of revisions is complete. It is below every member's request limit.
inline constexpr size_t kBatchBytes = 512 << 10;

// After an error the object is of no further use.
class Watches {
 public:
  Watches(Side& source, int64_t first_revision);

  // Returns a batch, or nothing after `timeout`. OutOfRange: the next revision has been compacted.
  absl::StatusOr<Revisions> Next(absl::Duration timeout);

 private:
  struct Watch {
    int64_t first_revision;
    std::unique_ptr<Stream> stream;
  };

  absl::Status Take(const std::string& message, Revisions* whole);
  void Spread(int64_t source_revision);

  Side& source_;
  std::deque<Watch> watches_;   // Only the first is read, until it reaches the second.
  int64_t last_revision_;       // that has been returned
  v1::FollowRevision partial_;  // The next fragment may continue it.
};

// Returns the compaction revision of `side`. REQUIRES: it is above `known`.
absl::StatusOr<int64_t> AskCompactRevision(Side& side, int64_t known);

}  // namespace keelson::kvctl::follow
