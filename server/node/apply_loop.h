// Applies one slice of committed entries in each turn, and reports it to leases, watchers and
// clients.
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "raft/core.h"
#include "server/access/caller_desk.h"
#include "server/lease/lease_table.h"
#include "server/node/apply_observers.h"
#include "server/node/busy_members.h"
#include "server/node/key_fetcher.h"
#include "server/node/leadership.h"
#include "server/node/lease_desk.h"
#include "server/node/machine.h"
#include "server/node/membership_desk.h"
#include "server/node/node_context.h"
#include "server/node/own_entries.h"
#include "server/node/proposals.h"
#include "server/node/snapshot_receiver.h"
#include "server/node/space_policy.h"
#include "server/node/store_feed.h"
#include "server/node/store_health.h"
#include "server/node/store_keeper.h"
#include "server/node/store_repair.h"
#include "server/node/store_switch.h"
#include "server/seams/beside.h"
#include "server/watch/watch_hub.h"

namespace keelson::server {

// Loop thread only.
class ApplyLoop {
 public:
  struct Parts {  // They outlive it.
    raft::Core& core;
    const std::unique_ptr<Machine>& machine;
    StoreKeeper& keeper;
    Proposals& proposals;
    LeaseTable& lease_table;
    LeaseDesk& leases;
    MembershipDesk& membership;
    CallerDesk& callers;
    WatchHub& watches;
    OwnEntries& own_entries;
    StoreSwitch& store_switch;
    StoreRepair& repair;
    ApplyObservers& observers;
    SnapshotReceiver& snapshot_receiver;
    StoreFeed& feed;
    SpacePolicy& space;
    StoreHealth& health;
    Leadership& leadership;
    BusyMembers& busy;
  };
  ApplyLoop(NodeContext& context, const Parts& parts, std::function<void()> on_ready)
      : context_(context), parts_(parts), on_ready_(std::move(on_ready)) {}

  // While a store takes the place of another one nothing is applied.
  bool MayApply() const;
  void ApplySome();
  void Tick() { fetcher_.Tick(); }
  // The log begins to write these entries.
  void Expect(const std::vector<raft::Entry>& entries);
  // After a start, the entries to replay were in the log already, and the cache is empty.
  void ExpectCommitted(const std::vector<raft::Entry>& entries);
  bool is_in_large_entry() const { return is_in_large_entry_; }
  // Whether entries of the log have waited long for their apply. Call it at every tick.
  bool WritesWaitLong(Instant now);
  void OnFactsChanged();
  void TellReadyIfDue();
  void AfterInstall(const raft::SnapshotMeta& meta);
  void AfterRepairSwitch();
  void AfterReplay();
  void LoadLeases();

 private:
  struct Delivery;

  void Fetch(const std::vector<raft::Entry>& entries);
  void FollowTransition();
  void StartLarge();
  void AfterLarge(Instant begin);
  void ShowLarge(Instant begin);
  void EndLarge();
  void DeliverSpilled(AppliedSlice slice, Instant begin);
  void ReadPart(const std::shared_ptr<Delivery>& delivery);
  void Applied(AppliedSlice slice, Instant begin);
  void Announce(AppliedSlice& slice);
  void TellSeams(const AppliedSlice& slice);
  void Conclude(AppliedSlice& slice, Instant begin, Instant end);
  void Answer(AppliedSlice& slice, Instant begin, Instant end);

  NodeContext& context_;
  const Parts parts_;
  const std::function<void()> on_ready_;
  KeyFetcher fetcher_{*context_.runner,
                      context_.options.election_timeout / context_.options.heartbeat};
  bool is_in_large_entry_ = false;
  raft::Index awaited_;  // the end of the log at `awaited_since_`
  Instant awaited_since_;
  bool told_ready_ = false;
  uint64_t follow_epoch_ = 0;  // of the last transition that this member has acted on
  Lifetime lifetime_;
};

}  // namespace keelson::server
