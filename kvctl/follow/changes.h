// The source's revisions, which can wait in a file while the target is being copied.
#pragma once

#include <cstdint>
#include <memory>

#include "kvctl/follow/watches.h"

namespace keelson::kvctl::follow {

// After an error the object is of no further use.
class Changes {
 public:
  Changes(Side& source, int64_t first_revision)
      : world_(source.world()), watches_(source, first_revision) {}

  // Moves the revisions that have arrived to the file. A source gives up a slow watcher when it
  // compacts, so call this often while the revisions must wait.
  absl::Status Spool();

  // Returns a batch, or nothing after `timeout`. OutOfRange: the next revision has been compacted.
  absl::StatusOr<Revisions> Next(absl::Duration timeout);

 private:
  absl::Status Append(Revisions revisions);
  absl::StatusOr<Revisions> ReadSpooled();

  World& world_;
  Watches watches_;
  absl::Status watch_error_;        // Next returns it after the spooled revisions.
  std::unique_ptr<Scratch> spool_;  // null while it would be empty
  uint64_t spool_read_ = 0;
};

}  // namespace keelson::kvctl::follow
