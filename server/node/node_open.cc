// Opens a data directory, and creates a node from what recovery finds.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "base/view.h"
#include "server/node/log_caller.h"
#include "server/node/member_files.h"
#include "server/node/mutants.h"
#include "server/node/node_impl.h"

namespace keelson::server {
namespace {

// What is taken ahead shrinks with a small disk.
void FitToDisk(uint64_t total, NodeOptions* options) {
  constexpr uint64_t kPage = 4096;
  constexpr uint64_t kLeast = 16 * kPage;
  const uint64_t share = std::max(total / 16 / kPage * kPage, kLeast);
  options->disk_reserve_bytes = std::min(options->disk_reserve_bytes, share);
  options->wal_segment_bytes = std::min(options->wal_segment_bytes, share);
  options->keep_log_bytes = std::min(options->keep_log_bytes, share);
  options->flush_after_bytes = std::min(options->flush_after_bytes, share / 2);
  options->auto_compaction.disk_share_bytes = static_cast<int64_t>(total / 4);
}

}  // namespace

absl::Status Node::Impl::Open() {
  if (auto status = CheckNotRestoring(*context.fs, context.options); !status.ok()) return status;
  if (auto status = storage::CreateDirectoriesDurably(*context.fs, MemberPath(context.options, ""));
      !status.ok()) {
    return status;
  }
  auto locked = context.fs->Lock(MemberPath(context.options, "lock"));
  if (!locked.ok()) {
    if (!absl::StrContains(locked.status().message(), "is locked by")) return locked.status();
    return absl::Status(locked.status().code(),
                        absl::StrCat("--data-dir ", context.options.data_dir,
                                     " is in use by another process: ", locked.status().message()));
  }
  lock = *std::move(locked);
  auto found = OpenIdentity(*context.fs, context.options, context.random);
  if (!found.ok()) return found.status();
  context.identity = *std::move(found);
  context.identity.name = context.options.name;
  do context.boot_id = context.random();
  while (context.boot_id == 0);
  freshness.emplace(context.boot_id);
  const auto total = context.fs->TotalBytes(MemberPath(context.options, ""));
  if (total.ok()) FitToDisk(*total, &context.options);
  const auto reserved = DiskGuard::Prepare(*context.fs, MemberPath(context.options, ""),
                                           context.options.disk_reserve_bytes);
  if (!reserved.ok()) return reserved.status();
  MakeDiskGuard(MemberPath(context.options, ""), !*reserved);
  const absl::Status status = OpenLogAndStore();
  return absl::IsResourceExhausted(status) && *reserved ? OpenOnFullDisk() : status;
}

// Recovery needs a little room itself: that of the reserve.
absl::Status Node::Impl::OpenOnFullDisk() {
  const std::string dir = MemberPath(context.options, "");
  if (auto status = DiskGuard::GiveBack(*context.fs, dir); !status.ok()) return status;
  MakeDiskGuard(dir, true);
  return OpenLogAndStore();
}

absl::Status Node::Impl::OpenLogAndStore() {
  const auto record = LoadRepairRecord(*context.fs, context.options.data_dir);
  if (!record.ok()) return record.status();
  KEELSON_TRY_VALUE(recovered,
                    Recover(context, guard->full() ? DiskState::kFull : DiskState::kHasRoom));
  wal = std::move(recovered.wal);
  log_repair = std::move(recovered.log_repair);
  core = std::move(recovered.core);
  machine = std::move(recovered.machine);
  log_tie.emplace(context, LogTieKeeper::Parts{*wal, *core, machine});
  log_tie->NoteLogLater();
  MakeParts();
  MakeRepair(*record);
  MakeControllers(recovered);
  applier->LoadLeases();
  if (!recovered.lost_store.ok() && !kMutantLostStoreServes) {
    feed->Stop();
    repair->Begin(std::string(ToStd(recovered.lost_store.message())));
  }
  context.logger->Info(kNodeCaller, "recovered",
                       {{"applied-index", machine->applied().value()},
                        {"committed-index", recovered.ready_at.value()},
                        {"last-index", core->last().index.value()},
                        {"term", core->term().value()},
                        {"revision", machine->store().revision()}});
  return absl::OkStatus();
}

void Node::Impl::MakeDiskGuard(const std::string& member_dir, bool full) {
  DiskGuard::Environment environment;
  environment.runner = context.runner;
  environment.logger = context.logger;
  environment.fs = context.fs;
  environment.dir = member_dir;
  environment.on_change = [this](bool) { space->OnRoomChanged(); };
  environment.on_failed = context.fatal;
  DiskGuard::Limits limits;
  limits.reserve_bytes = context.options.disk_reserve_bytes;
  limits.floor_bytes = context.options.disk_reserve_bytes / 2;
  guard = std::make_unique<DiskGuard>(std::move(environment), limits, full);
}

// Each one refers only to parts that exist before it.
void Node::Impl::MakeControllers(const Recovered& recovered) {
  feed.emplace(context, StoreFeed::Parts{*wal, *core, machine, *store_switch}, recovered.ready_at);
  early_reads.emplace(context, EarlyReads::Parts{*core, machine, *freshness, *feed, *reads});
  busy.emplace(context, *core);
  forward_probe.emplace(context, *core, *proposals);
  outbox.emplace(context, RaftOutbox::Parts{*wal, *core});
  roster.emplace(context, PeerRoster::Parts{*core});
  promoter.emplace(context, LearnerPromoter::Parts{*core, *membership});
  space.emplace(context,
                SpacePolicy::Parts{*guard, *wal, *core, machine, *journal, *keeper,
                                   *snapshot_sender, *own_entries, *store_switch, *repair, *feed},
                recovered.unwritable_generation);
  writes.emplace(context, WriteIntake::Parts{*core, machine, *keeper, *proposals, cluster_clock,
                                             *feed, *outbox, *space, *leases});
  health.emplace(
      context, StoreHealth::Parts{*guard, *core, machine, *proposals, *reads, *lease_table, *leases,
                                  *watches, *snapshot_sender, *repair_sender, *own_entries, *repair,
                                  observers, *feed});
  verifier.emplace(context, FileVerifier::Parts{machine, *health});
  checkpoints.emplace(context, CheckpointMaker::Parts{*core, machine, *keeper, *health, *guard});
  leadership.emplace(context,
                     Leadership::Parts{*guard, *core, machine, *freshness, *leases, *watches,
                                       *snapshot_sender, *snapshot_receiver, *feed, *space, *health,
                                       *reads, observers, *busy, *forward_probe});
  applier.emplace(
      context,
      ApplyLoop::Parts{*core, machine, *keeper, *proposals, *lease_table, *leases, *membership,
                       *callers, *watches, *own_entries, *store_switch, *repair, observers,
                       *snapshot_receiver, *feed, *space, *health, *leadership, *busy},
      events.on_ready);
}

}  // namespace keelson::server
