// Follows the changes of the leader, and hands the leadership over if this member is unfit for it.
// Sends the clients away if the member has no leader or is stalled.
#pragma once

#include <memory>
#include <optional>
#include <string_view>

#include "raft/core.h"
#include "server/node/apply_observers.h"
#include "server/node/busy_members.h"
#include "server/node/disk_guard.h"
#include "server/node/forward_probe.h"
#include "server/node/freshness.h"
#include "server/node/lease_desk.h"
#include "server/node/machine.h"
#include "server/node/node_context.h"
#include "server/node/snapshot_receiver.h"
#include "server/node/snapshot_sender.h"
#include "server/node/space_policy.h"
#include "server/node/stall_detector.h"
#include "server/node/store_feed.h"
#include "server/node/store_health.h"
#include "server/watch/watch_hub.h"

namespace keelson::server {

// Loop thread only.
class Leadership {
 public:
  struct Parts {  // They outlive it.
    DiskGuard& guard;
    raft::Core& core;
    const std::unique_ptr<Machine>& machine;
    Freshness& freshness;
    LeaseDesk& leases;
    WatchHub& watches;
    SnapshotSender& snapshot_sender;
    const SnapshotReceiver& snapshot_receiver;
    StoreFeed& feed;
    SpacePolicy& space;
    StoreHealth& health;
    Reads& reads;
    ApplyObservers& observers;
    const BusyMembers& busy;
    const ForwardProbe& forward_probe;
  };
  Leadership(NodeContext& context, const Parts& parts);

  void OnSoftState(const raft::SoftState& state);
  void PromoteLeasesIfDue(const AppliedSlice& slice);
  void TickWithoutLeader();
  void CheckForStall();
  // See Node::StallCause and Node::CutOff.
  std::optional<std::string_view> stall_cause() const {
    return IsLongWithoutLeader() ? std::nullopt : stalls_.cause();
  }
  bool cut_off() const { return IsLongWithoutLeader() || stalls_.cause().has_value(); }
  void HandOverIfUnfit(Instant now);
  // A follower that cannot write its log keeps its leader, so its watches would fall silent.
  void EndWatchesIfLeftBehind();
  void Start() { leaderless_since_ = context_.loop->Now(); }
  void OnStoreAttached() { lease_promotion_due_ = parts_.core.IsLeader(); }
  Instant leaderless_since() const { return leaderless_since_; }
  uint64_t changes() const { return leader_changes_; }

 private:
  std::string_view UnfitToLead(Instant now);
  bool IsLongWithoutLeader() const;
  void EndStreams();

  NodeContext& context_;
  const Parts parts_;
  StallDetector stalls_;
  raft::SoftState soft_state_;
  Instant leaderless_since_;
  int leaderless_ticks_ = 0;
  uint64_t leader_changes_ = 0;
  bool lease_promotion_due_ = false;
  Instant behind_since_;  // The last tick at which the store was not behind.
  raft::Index applied_;
  Instant applying_since_;  // when this leader began the entry after applied_
};

}  // namespace keelson::server
