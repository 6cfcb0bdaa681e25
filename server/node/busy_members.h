// Tracks which members are applying a large entry. Each reports that at every tick.
//
// The reports tell a member that hangs from an entry that is slow everywhere. They also let the
// members show the entry at the same moment, because the first one to show it ends the early reads
// of all others (early_reads.h). No result depends on them, so they may be lost.
#pragma once

#include <functional>
#include <map>
#include <optional>

#include "raft/core.h"
#include "server/node/node_context.h"

namespace keelson::server {

// Loop thread only.
class BusyMembers {
 public:
  // Both outlive it.
  BusyMembers(NodeContext& context, const raft::Core& core) : context_(context), core_(core) {}

  void Begin(raft::Index entry);
  // Ends this member's work. Calls `show` once no peer works on the same entry, but waits no longer
  // than the work took, nor than an election timeout.
  void End(std::function<void()> show);

  void OnReport(raft::NodeId from, const BusyReport& report);
  void Tick();

  // Whether `peer` still works on this member's entry, or on an earlier one.
  bool IsNoFurther(raft::NodeId peer) const;
  // Whether a quorum needs a peer that is busy.
  bool HoldsUpQuorum(const raft::StateView& view) const;
  // The entry that this follower works on although its leader has finished it, or none.
  raft::Index OverdueEntry() const;

 private:
  struct Report {
    raft::Index entry;
    Instant at;
  };

  bool IsBusy(raft::NodeId peer) const { return peers_.contains(peer); }
  void Broadcast(raft::Index entry);
  void ShowIfDue();

  NodeContext& context_;
  const raft::Core& core_;
  std::map<raft::NodeId, Report> peers_;

  raft::Index entry_;                // this member's last one
  std::optional<Instant> began_at_;  // set during the work
  bool reported_ = false;
  std::function<void()> show_;  // set during the wait for peers
  Instant show_by_;
};

}  // namespace keelson::server
