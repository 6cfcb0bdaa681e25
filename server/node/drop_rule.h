// Decides whether the damaged end of a log was never committed: rule 6 of storage/wal/REPAIR.md.
#pragma once

#include <cstdint>
#include <map>

#include "raft/config.h"
#include "storage/wal/set_aside.h"

namespace keelson::server {

// The part of a member's log that precedes the damage.
struct IntactLog {
  raft::NodeId member;
  raft::EntryId last;
  raft::Configuration committed;
  raft::Configuration latest;
};

using Incarnations = std::map<raft::NodeId, uint64_t>;

// `lacking` has the peers that do not hold the entry after `log.last`.
bool MayDropDamagedEnd(const IntactLog& log, const storage::SetAside& aside,
                       const Incarnations& lacking);

}  // namespace keelson::server
