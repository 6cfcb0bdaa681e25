// Lets linearizable reads go on while a large entry is being applied.
//
// The entry is committed, so a read would wait for it. But no client can know of an entry that no
// member has applied. This member therefore asks all others how far they have applied. If none is
// ahead of it, the reads that arrived before the question are served from its present state.
//
// A member that is down does not answer. The leader answers for it if it has never sent it the
// entry's commit. No other leader has done so before the reads arrived: the commits of earlier ones
// precede this leader's first entry, and the reads' confirmation rules out later ones.
//
// A member that falls silent after that commit was sent may have shown the entry to a client, and
// so may one of an older version. The reads then wait.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "raft/core.h"
#include "server/node/freshness.h"
#include "server/node/machine.h"
#include "server/node/node_context.h"
#include "server/node/reads.h"
#include "server/node/store_feed.h"

namespace keelson::server {

// Loop thread only.
class EarlyReads {
 public:
  struct Parts {  // They outlive it.
    raft::Core& core;
    const std::unique_ptr<Machine>& machine;
    Freshness& freshness;
    StoreFeed& feed;
    Reads& reads;
  };
  EarlyReads(NodeContext& context, const Parts& parts)
      : context_(context), parts_(parts), sequence_(context.boot_id) {}

  // At the end of each turn in which a large entry holds up the others.
  void AskIfReadsWait();
  void OnMessage(raft::NodeId from, const AppliedPoll& poll);
  void Tick(Instant now);

 private:
  bool CanVouch();
  std::vector<raft::NodeId> UninformedMembers() const;

  NodeContext& context_;
  const Parts parts_;

  uint64_t sequence_;  // of the last question
  Instant asked_at_;
  raft::Index asked_with_;             // the applied index at that time
  std::set<raft::NodeId> unanswered_;  // A member that is ahead stays in here.

  raft::Index configuration_;
  std::optional<Instant> committed_since_;         // of `configuration_`
  std::optional<raft::Index> former_members_end_;  // Removed members have no entry above it.
};

}  // namespace keelson::server
