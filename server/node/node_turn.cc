// What follows from the inputs of a turn: Ready by Ready to the disk, the peers and the machine.
#include <optional>
#include <utility>

#include "base/check.h"
#include "server/node/log_caller.h"
#include "server/node/node_impl.h"

namespace keelson::server {

void Node::Impl::EndTurn() {
  if (context.stopped || !started_) return;
  if (std::exchange(heartbeat_came_, false)) TickAlong();
  if (context.stopped) return;
  writes->CloseGroup();
  if (proposals->has_waiting()) writes->SendWrites();
  reads->Ask([this](uint64_t round) { core->RequestRead(round); });
  Pump();
  context.peers.FlushIfDue();
  journal->Kick();
  applier->ApplySome();
  if (!context.stopped && feed->FeedFromLog()) applier->AfterReplay();
  if (context.stopped) return;
  reads->Serve(machine->applied(), context.loop->Now());
  if (applier->is_in_large_entry()) early_reads->AskIfReadsWait();
  const bool served = revision_waits.Serve(machine->store().revision());
  leader_moves->Settle(context.loop->Now());
  if (proposals->has_held_back()) writes->SendWrites();  // what was applied has made room
  Pump();
  context.peers.FlushIfDue();
  journal->Kick();
  watches->Deliver();
  // What the answers above have queued (a read that proposes, a further slice) takes a new turn.
  if (served || applier->MayApply() || core->HasReady()) context.loop->Post([] {});
}

void Node::Impl::Pump() {
  TakePersisted();
  while (!context.stopped && core->HasReady()) {
    TakeReady(core->TakeReady());
    TakePersisted();
  }
  roster->UpdatePeers();
}

void Node::Impl::TakePersisted() {
  if (context.stopped) return;
  if (std::optional<Journal::Completed> completed = journal->TakeCompleted()) {
    guard->NoteLogBytes(wal->stats().bytes);
    core->Persisted(completed->seq);
    if (!completed->released.empty()) outbox->SendRaft(std::move(completed->released));
  }
  journal->TellIfIdle();
}

void Node::Impl::TakeReady(raft::Ready ready) {
  if (ready.soft_state) leadership->OnSoftState(*ready.soft_state);
  NoteFreshness(ready);
  if (ready.round_confirmed) outbox->RoundConfirmed();
  outbox->SendRaft(std::move(ready.messages));
  if (ready.persist) {
    applier->Expect(ready.persist->entries);
    journal->Add(*std::move(ready.persist), std::move(ready.messages_after_persist));
  } else {
    KEELSON_CHECK(ready.messages_after_persist.empty(), "such messages come with a batch");
  }
  if (!ready.committed.empty()) {
    applier->ExpectCommitted(ready.committed);
    feed->TakeCommitted(std::move(ready.committed));
  }
  for (const raft::ReadState& read : ready.read_states) {
    reads->Confirmed(read.context, read.index, context.loop->Now());
  }
  for (const uint64_t round : ready.reads_failed) reads->Failed(round);
  context.counters.identity_conflicts += ready.identity_conflicts.size();
  for (const raft::IdentityConflict& conflict : ready.identity_conflicts) {
    context.logger->Error(kNodeCaller,
                          "a member uses another data directory than the cluster knows; "
                          "remove it and add it again under a new id",
                          {{"member", Hex(conflict.peer.value())},
                           {"expected-incarnation", Hex(conflict.expected)},
                           {"found-incarnation", Hex(conflict.found)}});
  }
  for (const raft::SnapshotNeed& need : ready.need_snapshot) {
    // A wrong state stays where it is.
    if (!health->MaySendState()) {
      core->SnapshotSent(need.peer, false);
    } else {
      snapshot_sender->Send(need.peer, need.at_least);
    }
  }
  if (ready.install_snapshot) {
    store_switch->Install(*ready.install_snapshot, sealed_generation_);
  }
}

// Before the messages leave: nobody can have answered a round yet that begins here.
void Node::Impl::NoteFreshness(const raft::Ready& ready) {
  if (ready.freshness) freshness->Returned(*ready.freshness, context.loop->BootNanos());
  // That of an earlier turn, before another one takes its place.
  if (ready.round_confirmed) freshness->RoundConfirmed(*ready.round_confirmed);
  if (!ready.round_began) return;
  freshness->RoundBegan(*ready.round_began, context.loop->BootNanos());
  // A lone voter's is confirmed as it begins.
  if (ready.round_confirmed) freshness->RoundConfirmed(*ready.round_confirmed);
}

void Node::Impl::Tick() {
  if (context.stopped) return;
  const Instant now = ticked_at_ = context.loop->Now();
  const Duration slower = core->IsLeader() ? Duration(0) : context.options.heartbeat / 32;
  tick_timer_ = context.loop->After(context.options.heartbeat + slower, [this] { Tick(); });
  core->Tick();
  const bool has_leader = !core->leader().IsNone();
  proposals->Expire(now, leadership->leaderless_since());
  reads->Expire(now, has_leader);
  early_reads->Tick(now);
  applier->Tick();
  busy->Tick();
  if (context.stopped) return;
  if (machine->facts().version() >= kForwardTermVersion) forward_probe->Tick();
  TickLeases(now);
  if (!machine->facts().follow().is_primary()) (void)FreshnessAnchor();  // It takes a sample.
  membership->Tick(leadership->leaderless_since());
  snapshot_sender->Tick();
  snapshot_receiver->Tick(now);
  log_repair->Tick();
  if (context.stopped) return;
  if (!has_leader) leadership->TickWithoutLeader();
  space->TickSpace(now);
  leadership->CheckForStall();
  leadership->HandOverIfUnfit(now);
  leadership->EndWatchesIfLeftBehind();
  writes->TellIfSlowedDown(now);
  state_check->Tick(now, feed->caught_up() && !health->OutOfService() && core->IsLeader() &&
                             core->HasQuorumContact());
  if (!repair->damaged()) verifier->VerifyFiles(now);
  health->TickRepair(now);
  space->DropLogIfUnapplied();
  health->TellOwnDamage();
  if (!feed->detached()) own_entries->Tick(now, feed->caught_up());
  CompareClocks();
  journal->Upkeep(space->LogGrowth());
  WatchStalls();
  roster->PartWithRemoved();
  promoter->PromoteLearners(now);
}

// A ZooKeeper client that reconnects needs a write to keep its session, so lease time stops while
// writes wait. It also stops while this leader sends its clients away, and while the cluster is
// not the primary.
void Node::Impl::TickLeases(Instant now) {
  const bool is_paused = applier->WritesWaitLong(now) || leadership->stall_cause() ||
                         !machine->facts().follow().is_primary();
  const bool has_quorum = core->IsLeader() && core->HasQuorumContact();
  if (has_quorum && is_paused) lease_table->SkipTime(now);
  leases->Tick(has_quorum);
}

// An idle follower ticks with its leader's heartbeats, and is woken once instead of twice. Its own
// timer is a little slower: so the two meet, and so it goes on where they stay away.
void Node::Impl::TickAlong() {
  if (context.loop->Now() - ticked_at_ < context.options.heartbeat * 9 / 10) return;
  context.loop->Cancel(tick_timer_);
  Tick();
}

void Node::Impl::WatchStalls() {
  const auto since = journal->writing_since();
  if (!since) return;
  const Duration hung = context.loop->Now() - *since;
  if (hung < SlowLog::kSlowSync || stall_told_ == *since) return;
  stall_told_ = *since;
  context.logger->Warn(kNodeCaller, "slow disk: a log write has not ended yet",
                       {{"stage", "wal-sync"}, {"ms", hung.count() / 1000000}});
}

void Node::Impl::CompareClocks() {
  cluster_clock.Update(core->configuration().voters);
  if (context.peers.network() == nullptr || machine->facts().version() < kHistoryVersion) return;
  if (!cluster_clock.TakeReportDue()) return;
  const int64_t own_ms = context.loop->WallMillis();
  for (const auto& [id, info] : core->configuration().members) {
    if (id != context.identity.member) context.peers.SendSoon(id, ClockReport{own_ms});
  }
}

}  // namespace keelson::server
