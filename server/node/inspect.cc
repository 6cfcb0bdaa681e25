#include "server/node/inspect.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "raft/config_codec.h"
#include "server/node/log_directory.h"
#include "server/node/machine.h"
#include "storage/snapshot/install.h"
#include "storage/wal/commit_file.h"
#include "storage/wal/salvage.h"
#include "storage/wal/set_aside.h"

namespace keelson::server {
namespace {

using storage::FileSystem;
using storage::JoinPath;

// Applies the committed entries to the store, in memory.
absl::Status ReplayCommitted(const storage::SegmentPlan& plan,
                             const std::vector<std::string>& segments, Inspection* found) {
  const raft::EntryId applied = found->store.applied;
  if (std::min(found->commit, found->log.index.last()) <= applied.index) return absl::OkStatus();
  if (found->log.index.terms().base().index > applied.index) {
    found->notes.emplace_back("the store ends before the log begins, so it needs a repair");
    return absl::OkStatus();
  }
  KEELSON_TRY_VALUE(log, storage::SalvageLog(plan, segments, {}, applied));
  storage::MvccOptions options;
  options.fs = plan.fs;
  options.dir = found->store_dir;
  options.spill_bytes = UINT64_MAX;
  options.must_exist = options.metadata_in_memory = true;
  options.manual_background = options.compactions_paused = true;
  KEELSON_TRY_VALUE(opened, storage::MvccStore::Open(options));
  Machine machine({.store = std::move(opened)}, Origin{.member = UINT64_MAX});
  KEELSON_TRY(machine.Load());
  for (storage::SalvagedEntry& kept : log.entries) {
    if (kept.entry.index <= applied.index) continue;
    if (kept.entry.index > found->commit || !kept.intact) break;
    machine.Enqueue({std::move(kept.entry)});
  }
  while (machine.has_work()) {
    KEELSON_TRY(machine.ApplySlice({}).status());
    if (!machine.front_is_large()) continue;
    machine.StartLarge()();
    KEELSON_TRY(machine.FinishLarge().status());
  }
  const storage::MvccStore& store = machine.store();
  found->state = {store.applied(), store.revision(), store.compact_revision(),
                  std::string(store.configuration()), store.key_count()};
  return absl::OkStatus();
}

absl::Status InspectLog(FileSystem& fs, Inspection* found) {
  const Identity& identity = found->identity;
  storage::SegmentPlan plan;
  plan.fs = &fs;
  plan.dir = found->log_dir;
  plan.identity = {identity.cluster_id, identity.member.value()};
  const auto names = fs.List(plan.dir);
  if (!names.ok()) return names.status();
  std::vector<std::string> segments;
  uint64_t sequence = 0;
  for (const std::string& name : *names) {
    if (storage::ParseSegmentFileName(name, &sequence)) segments.push_back(name);
  }
  storage::DurableEvidence evidence;
  if (identity.log) evidence = {identity.log->group, "the data directory's identity", true};
  const auto file = storage::CommitFile::OpenExisting(&fs, plan.dir, plan.identity, &found->notes);
  if (!file.ok()) return file.status();
  if (*file != nullptr) {
    found->commit = (*file)->commit();
    if ((*file)->durable() > evidence.group) evidence = {(*file)->durable(), (*file)->path()};
  }
  auto log = storage::RecoverLog(plan, segments, std::move(evidence), storage::LogIndex::kMarkBytes,
                                 &found->notes);
  if (!log.ok()) return log.status();
  found->log = *std::move(log);
  found->commit = std::max(found->commit, found->log.hard.commit);
  KEELSON_TRY_VALUE(aside, storage::ReadSetAside(fs, plan.dir, plan.identity));
  if (aside) found->notes.push_back("later entries wait for a repair: " + aside->cause);
  return ReplayCommitted(plan, segments, found);
}

absl::Status InspectStore(FileSystem& fs, const std::string& root, Inspection* found) {
  const auto generation = storage::ReadCurrent(fs, root);
  if (!generation.ok()) return generation.status();
  found->store_dir = storage::GenerationDir(root, *generation);
  auto summary = storage::ReadStoreSummary(&fs, found->store_dir);
  if (!summary.ok()) return summary.status();
  found->state = found->store = *std::move(summary);
  return absl::OkStatus();
}

absl::Status InspectMembers(Inspection* found) {
  found->members = found->identity.initial_configuration;
  if (found->state.configuration.empty()) return absl::OkStatus();
  const auto stored = DecodeAppliedConfiguration(found->state.configuration);
  if (!stored.ok()) return stored.status();
  auto members = raft::DecodeConfiguration(stored->configuration);
  if (!members.ok()) return members.status();
  found->members = *std::move(members);
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Inspection> Inspect(FileSystem& fs, const std::string& data_dir) {
  NodeOptions options;
  options.data_dir = data_dir;
  KEELSON_TRY(CheckNotRestoring(fs, options));
  const auto has = HasIdentity(fs, options);
  if (!has.ok()) return has.status();
  if (!*has) {
    return absl::FailedPreconditionError(absl::StrCat(
        data_dir, " is not a member's data directory, because it lacks member/identity"));
  }
  const std::string member = JoinPath(data_dir, "member");
  // A restored directory has no lock yet. One that root creates would keep the member's user out.
  KEELSON_TRY_VALUE(has_lock, fs.Exists(JoinPath(member, "lock")));
  const absl::StatusOr<std::unique_ptr<storage::FileLock>> lock =
      has_lock ? fs.Lock(JoinPath(member, "lock")) : std::unique_ptr<storage::FileLock>();
  if (absl::IsFailedPrecondition(lock.status())) {
    return absl::FailedPreconditionError(
        absl::StrCat(data_dir, " is in use: stop its kvd, or ask it by `kvctl endpoint status`"));
  }
  if (!lock.ok()) return lock.status();
  auto identity = OpenIdentity(fs, options, [] { return uint64_t{0}; });
  if (!identity.ok()) return identity.status();
  Inspection found;
  found.identity = *std::move(identity);
  if (found.identity.log) options.wal_dir = found.identity.log->wal_dir;
  found.log_dir = LogDirectory(options);
  absl::Status status = InspectStore(fs, JoinPath(member, "db"), &found);
  if (status.ok()) status = InspectLog(fs, &found);
  if (status.ok()) status = InspectMembers(&found);
  if (absl::IsDataLoss(status)) {
    const std::string message(status.message());
    return absl::DataLossError(message.substr(0, message.find("; ")) +
                               "; a start of the member repairs this if it can. If the majority is "
                               "lost, continue with another member");
  }
  if (!status.ok()) return status;
  return found;
}

}  // namespace keelson::server
