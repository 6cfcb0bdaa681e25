// Hands committed entries to the store. During a repair they stay in the log, and follow later.
//
//   kLive --Stop--> kDetached --Replay--> kReplaying --FeedFromLog--> kLive
//
// ResumeAfter leads to kLive from any state.
#pragma once

#include <memory>
#include <vector>

#include "raft/core.h"
#include "server/node/machine.h"
#include "server/node/mutants.h"
#include "server/node/node_context.h"
#include "server/node/slow_log.h"
#include "server/node/store_switch.h"
#include "storage/wal/wal.h"

namespace keelson::server {

// Loop thread only.
class StoreFeed {
 public:
  struct Parts {  // They outlive it.
    storage::Wal& wal;
    raft::Core& core;
    const std::unique_ptr<Machine>& machine;
    StoreSwitch& store_switch;
  };
  StoreFeed(NodeContext& context, const Parts& parts, raft::Index ready_at)
      : context_(context), parts_(parts), ready_at_(ready_at) {}

  void TakeCommitted(std::vector<raft::Entry> entries);
  // The member is attached again only when its store is at least as new as before. Returns whether
  // that has just happened.
  bool FeedFromLog();

  // Committed entries do not reach the store, or it has not caught up with them again.
  bool detached() const { return feed_ != Feed::kLive; }
  bool stopped() const { return feed_ == Feed::kDetached; }
  void Stop() {
    feed_ = Feed::kDetached;
    parts_.core.Applied(handed_out_);
  }
  void Replay() { feed_ = kMutantRepairSkipsLog ? Feed::kLive : Feed::kReplaying; }
  void ResumeAfter(raft::Index snapshot) {
    handed_out_ = snapshot;
    feed_ = Feed::kLive;
  }

  // Whether the store has all entries that were committed when the process started. caught_up()
  // stays true once the check has passed.
  bool CheckCaughtUp() {
    if (detached() || parts_.machine->applied() < ready_at_) return false;
    return caught_up_ = true;
  }
  bool caught_up() const { return caught_up_; }

  auto TakeCommitTime(raft::Index index) { return commit_times_.Take(index); }

 private:
  NodeContext& context_;
  const Parts parts_;
  const raft::Index ready_at_;
  enum class Feed { kLive, kDetached, kReplaying } feed_ = Feed::kLive;
  raft::Index handed_out_ = parts_.core.applied();  // the last committed entry from the core
  bool caught_up_ = false;
  CommitTimes commit_times_;
};

}  // namespace keelson::server
