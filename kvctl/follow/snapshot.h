// A snapshot of a cluster in etcd's format, in a temporary file. It is the only place where etcd
// shows the hashes of passwords, and it has the keys and their history at one moment.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "base/bolt_reader.h"
#include "kvctl/follow/side.h"

namespace keelson::kvctl::follow {

// Passes the bytes of a snapshot to `sink`. The last part is the checksum, which is verified.
absl::Status DownloadSnapshot(
    Side& side, const Meanwhile& meanwhile,
    absl::FunctionRef<absl::Status(std::string_view part, uint64_t left)> sink);

class Snapshot {
 public:
  static absl::StatusOr<Snapshot> Fetch(Side& side, const Meanwhile& meanwhile,
                                        bool shows_progress);

  absl::StatusOr<v1::FollowUsers> Users() const;
  // Returns 0 if the history is complete.
  absl::StatusOr<int64_t> CompactRevision() const;
  // Shows the stored changes in their order.
  absl::Status ForEachEvent(absl::FunctionRef<absl::Status(mvccpb::Event)> visit) const;

  uint64_t bytes() const { return file_->size(); }

 private:
  std::unique_ptr<Scratch> file_;
  std::unique_ptr<BoltReader> database_;
};

}  // namespace keelson::kvctl::follow
