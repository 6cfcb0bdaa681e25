// Keeps a member with a damaged or differing store out of service, raises the alarms, and responds
// to damaged peers (README, "When a state is wrong").
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "raft/core.h"
#include "server/lease/lease_table.h"
#include "server/node/apply_observers.h"
#include "server/node/disk_guard.h"
#include "server/node/lease_desk.h"
#include "server/node/machine.h"
#include "server/node/node_context.h"
#include "server/node/own_entries.h"
#include "server/node/proposals.h"
#include "server/node/reads.h"
#include "server/node/snapshot_sender.h"
#include "server/node/store_feed.h"
#include "server/node/store_repair.h"
#include "server/watch/watch_hub.h"

namespace keelson::server {

// Loop thread only.
class StoreHealth {
 public:
  struct Parts {  // They outlive it.
    DiskGuard& guard;
    raft::Core& core;
    const std::unique_ptr<Machine>& machine;
    Proposals& proposals;
    Reads& reads;
    LeaseTable& lease_table;
    LeaseDesk& leases;
    WatchHub& watches;
    SnapshotSender& snapshot_sender;
    SnapshotSender& repair_sender;
    OwnEntries& own_entries;
    StoreRepair& repair;
    ApplyObservers& observers;
    StoreFeed& feed;
  };
  StoreHealth(NodeContext& context, const Parts& parts) : context_(context), parts_(parts) {}

  bool OutOfService() const;
  // A store that has been replaced is right, and the end of its alarm may need a peer that lags.
  bool MaySendState() const;
  bool IsDamagedPeer(raft::NodeId peer) const;
  void OnStoreFailed(const absl::Status& status);
  void OnDamage(const absl::Status& status);
  void OnDifference(const std::vector<raft::NodeId>& wrong);
  void OnRepairMessage(raft::NodeId from, const RepairMessage& message);
  // Committed entries stay in the log only. Votes and acknowledgements go on.
  void Detach();
  void LeaveServiceIfCorrupt();
  void TickRepair(Instant now);
  // Until the cluster knows it.
  void TellOwnDamage();

 private:
  NodeContext& context_;
  const Parts parts_;
  std::map<raft::NodeId, Instant> damaged_peers_;  // when each reported it last
  bool left_service_ = false;                      // Its watches have been ended.
  bool sends_state_ = true;
};

}  // namespace keelson::server
