// Disaster recovery: the last member with the data goes on alone.
//
// Everything in its log is kept, also what it does not know to be committed: that may have been
// acknowledged. One entry more makes it the only voter, under a term that nobody has seen. The
// others count as removed, so that none of them, should it come back, is taken for a member.
//
// A flag that has stayed in the settings since the last start does not remove members that have
// joined since, because they may hold newer writes.
#pragma once

#include "server/node/node_context.h"
#include "storage/wal/wal.h"

namespace keelson::server {

// Returns whether it has appended an entry. The log must then be opened again. Blocks.
absl::StatusOr<bool> BecomeOnlyMember(const NodeContext& context, const raft::InitialState& state,
                                      const storage::WalRecovery& found, storage::Wal& wal);

}  // namespace keelson::server
