#include "server/node/apply_loop.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "server/apply/errors.h"
#include "server/node/log_caller.h"

namespace keelson::server {
namespace {

// Changes of one slice that are too many to be handled one by one on the loop.
constexpr size_t kManyChanges = 8192;

}  // namespace

bool ApplyLoop::MayApply() const {
  return parts_.machine->has_work() && !parts_.feed.stopped() &&
         !parts_.store_switch.installing() && !parts_.keeper.spent() &&
         !parts_.space.commit_has_no_room() && !parts_.space.StoreIsBehind();
}

void ApplyLoop::ApplySome() {
  if (!MayApply() || !parts_.space.SaveCommit()) return;
  const Instant begin = context_.Live();
  if (!parts_.machine->front_is_large()) {
    auto slice = parts_.machine->ApplySlice(context_.options.apply);
    if (absl::IsResourceExhausted(slice.status())) return parts_.keeper.FoundSpent();
    if (!slice.ok()) return parts_.health.OnStoreFailed(slice.status());
    if (!slice->ids.empty()) Applied(*std::move(slice), begin);
  }
  if (parts_.machine->front_is_large() && !context_.stopped && !parts_.store_switch.installing())
    StartLarge();
}

void ApplyLoop::OnFactsChanged() {
  const uint32_t version = std::max(parts_.machine->facts().version(), kFirstEntryVersion);
  if (context_.peers.network() != nullptr)
    context_.peers.network()->SetRequiredEntryVersion(version);
  parts_.health.LeaveServiceIfCorrupt();
  // Without waiting for a tick, so that the first writes of a new cluster have times.
  if (parts_.core.IsLeader()) parts_.own_entries.RaiseVersion();
}

void ApplyLoop::TellReadyIfDue() {
  if (told_ready_ || !parts_.feed.CheckCaughtUp()) return;
  // Clients find a member by what the cluster tells of it.
  if (parts_.machine->facts().FindMember(context_.identity.member.value()) == nullptr)
    return parts_.own_entries.Publish();
  told_ready_ = true;
  if (on_ready_) on_ready_();
}

void ApplyLoop::AfterInstall(const raft::SnapshotMeta& meta) {
  ++context_.counters.snapshots_installed;
  parts_.core.SnapshotInstalled(meta);
  parts_.feed.ResumeAfter(meta.last.index);
  parts_.repair.OnSnapshotInstalled(parts_.machine->store().View());
  parts_.proposals.LogSkipped();
  LoadLeases();
  OnFactsChanged();
  // A store that differed may have been at a later revision.
  const storage::MvccStore& store = parts_.machine->store();
  if (parts_.repair.damaged()) parts_.watches.Restart(store.revision(), store.compact_revision());
  parts_.watches.ResetStore(store.revision(), store.compact_revision());
  parts_.observers.OnDiscontinuity();
  parts_.observers.OnAccessChanged();
  parts_.snapshot_receiver.Installed();
  context_.logger->Info(
      kNodeCaller, "applied snapshot",
      {{"index", meta.last.index.value()}, {"revision", parts_.machine->store().revision()}});
  parts_.keeper.Replaced();
  TellReadyIfDue();
}

void ApplyLoop::AfterRepairSwitch() {
  parts_.feed.Replay();
  parts_.proposals.FailAll(errors::TimedOut());
  LoadLeases();
  parts_.watches.Restart(parts_.machine->store().revision(),
                         parts_.machine->store().compact_revision());
  parts_.observers.OnDiscontinuity();
  OnFactsChanged();
  parts_.observers.OnAccessChanged();
  parts_.keeper.Replaced();
}

void ApplyLoop::AfterReplay() {
  parts_.leadership.OnStoreAttached();
  parts_.repair.Replayed();
  TellReadyIfDue();
}

void ApplyLoop::LoadLeases() {
  parts_.lease_table.Clear();
  const Instant now = context_.loop->Now();
  const absl::Status status = parts_.machine->store().ForEachLease([&](int64_t id,
                                                                       std::string_view record) {
    parts_.lease_table.OnGranted({id, LeaseRecordTtl(record), LeaseRecordRemaining(record)}, now);
  });
  if (!status.ok()) context_.fatal(status);
}

// A large entry is applied beside the loop. Until it is done nothing else is, and the store is
// neither flushed nor replaced.
void ApplyLoop::StartLarge() {
  parts_.keeper.Hold();
  RunBeside(*context_.runner, Runner::Lane::kApply, lifetime_, parts_.machine->StartLarge(),
            [this, begin = context_.Live()] {
              if (!context_.stopped) AfterLarge(begin);
            });
}

void ApplyLoop::AfterLarge(Instant begin) {
  if (parts_.store_switch.installing()) {
    // The snapshot holds the entry too. What was written goes with the old store, unseen.
    parts_.machine->DropLarge();
    return parts_.keeper.LetGo();
  }
  auto slice = parts_.machine->FinishLarge();
  if (absl::IsResourceExhausted(slice.status())) {
    parts_.keeper.FoundSpent();
    return parts_.keeper.LetGo();
  }
  slice.ok() ? Applied(*std::move(slice), begin) : parts_.health.OnStoreFailed(slice.status());
  if (!context_.stopped) parts_.keeper.LetGo();
}

void ApplyLoop::Applied(AppliedSlice slice, Instant begin) {
  const Instant end = context_.Live();
  context_.times.store_commit.Add(slice.commit_took);
  context_.times.apply.Add(end - begin);
  parts_.core.Applied(slice.last);
  if (context_.slow_log.IsSlow(end - begin)) {
    ++context_.counters.slow_applies;
    // Those that a client of this member waits for are told one by one.
    if (slice.answers.empty())
      context_.slow_log.Apply(end - begin, slice.ids.size(), slice.last, end);
  }
  AfterSlice(slice, begin, end);
  if (slice.changes.size() < kManyChanges) return;
  DestroyBeside(*context_.runner, Runner::Lane::kApply, std::move(slice.changes));
}

void ApplyLoop::AfterSlice(AppliedSlice& slice, Instant begin, Instant end) {
  // Deadlines and watchers first: an answer may make a handler look at them.
  if (context_.on_applied) context_.on_applied(slice.changes);
  for (CallerDesk::Login& login : slice.logins) parts_.callers.OnLogin(std::move(login));
  parts_.leases.OnApplied(slice.lease_changes);
  parts_.leadership.PromoteLeasesIfDue(slice);
  if (slice.changes.size() >= kManyChanges) {
    // Watchers read them from the history, in slices.
    parts_.watches.ResetStore(slice.revision, parts_.machine->store().compact_revision());
  } else if (!slice.changes.empty()) {
    parts_.watches.Publish(slice.changes, slice.revision);
  }
  if (slice.compacted) {
    parts_.watches.OnCompacted(*slice.compacted);
    parts_.keeper.AfterCompaction();
    context_.logger->Info(kNodeCaller, "finished scheduled compaction",
                          {{"compact-revision", *slice.compacted}});
  }
  if (slice.access_changed) parts_.observers.OnAccessChanged();
  parts_.observers.BeginSlice(slice.changes);
  Answer(slice, begin, end);
  parts_.observers.EndSlice();
  if (slice.facts_changed) OnFactsChanged();
  parts_.keeper.AfterApply();
  TellReadyIfDue();
}

void ApplyLoop::Answer(AppliedSlice& slice, Instant begin, Instant end) {
  for (const raft::EntryId& id : slice.ids) parts_.proposals.IndexTaken(id);
  parts_.membership.OnApplied(slice.ids);
  for (auto& answer : slice.answers) {
    parts_.proposals.Applied(answer.sequence, std::move(answer.result),
                             {parts_.feed.TakeCommitTime(answer.index), begin, end});
  }
  (void)parts_.feed.TakeCommitTime(slice.last.Next());
  if (parts_.proposals.TermApplied(slice.ids.back().term)) context_.loop->Post([] {});
}

}  // namespace keelson::server
