// The side of --auto-join that runs while the data directory is closed.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "base/logger.h"
#include "server/kvd/flags.h"
#include "server/node/node_options.h"
#include "server/peer/peer_options.h"
#include "storage/fs/fs.h"

namespace keelson::server {

// Completes `options`. With an empty data directory it blocks until the member may join the cluster
// or take part in its first start. Cancelled: a signal ended the wait, or the initializer is done.
absl::Status AutoJoin(const KvdFlags& flags, PeerTransportOptions transport,
                      storage::FileSystem& fs, const Logger& logger, NodeOptions& options);

// Renames a removed member's files to `member.removed`. An optional member, which is removed
// routinely, replaces an earlier such directory. Any other member appends a number to the name.
absl::Status MoveRemovedMemberAside(const KvdFlags& flags);

}  // namespace keelson::server
