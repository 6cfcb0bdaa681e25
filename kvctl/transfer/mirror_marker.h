// Two mirrors in opposite directions copy each other's writes without end. A running mirror
// therefore keeps a lease without keys in its destination, whose id the opposite mirror can derive.
#pragma once

#include <cstdint>
#include <memory>

#include "absl/status/status.h"
#include "client/keelson/client.h"
#include "kvctl/transfer/transfer.h"

namespace keelson::kvctl {

class MirrorMarker {
 public:
  // Best effort: a mirror also works without the lease.
  MirrorMarker(const client::Client& destination, uint64_t source_id, const KeyMap& map);
  ~MirrorMarker();
  MirrorMarker(const MirrorMarker&) = delete;
  MirrorMarker& operator=(const MirrorMarker&) = delete;

 private:
  const client::Leases leases_;
  const int64_t id_;
  std::unique_ptr<client::LeaseKeeper> keeper_;
};

// Refuses if a running mirror copies all keys of `map` from the destination back to `source`.
// Waits for the lease of a killed mirror to end.
absl::Status CheckNoOppositeMirror(const client::Client& source, uint64_t destination_id,
                                   const KeyMap& map);

}  // namespace keelson::kvctl
