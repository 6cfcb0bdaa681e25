// How the node opens a log that may be damaged, wires its repair, and notices logs that went back.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "raft/config_codec.h"
#include "server/node/log_directory.h"
#include "server/node/node_impl.h"
#include "storage/wal/rebuild.h"

namespace keelson::server {
namespace {

// Terms never fall along a log, so one entry of the sender's log up to `applied` is enough to tell.
bool Contradicts(const raft::AppendRequest& append, raft::EntryId applied) {
  if (append.prev.index > applied.index) return false;
  const size_t count = std::min<uint64_t>(append.entries.size(), applied.index - append.prev.index);
  const raft::EntryId id = count == 0 ? append.prev : append.entries[count - 1].id();
  return id.index == applied.index ? id.term != applied.term : id.term > applied.term;
}

}  // namespace

// Neither case can happen unless a member runs on an older copy of its whole directory.
void Node::Impl::NoticeRollback(const raft::Message& message) {
  if (message.term < core->term()) return;
  if (const auto* heartbeat = std::get_if<raft::Heartbeat>(&message.body)) {
    // A heartbeat commits only entries that this member has acknowledged.
    if (heartbeat->commit > core->last().index && message.term == core->term()) {
      log_repair->OnAcknowledgedEntriesLost(heartbeat->commit);
    }
  }
  const auto* append = std::get_if<raft::AppendRequest>(&message.body);
  if (append == nullptr || !Contradicts(*append, machine->store().applied())) return;
  Fatal(absl::DataLossError(absl::StrCat(
      "the leader ", Hex(message.from.value()),
      " lacks committed entries that this member holds, up to entry ", machine->applied().value(),
      ": another member runs on an older copy of its data. Keep --data-dir ", options.data_dir,
      ", which may be the only copy of these writes. To go on with them, stop all members and "
      "start "
      "this one with --force-new-cluster; to give them up, replace it (kvctl member replace)")));
}

absl::StatusOr<std::unique_ptr<storage::Wal>> Node::Impl::OpenOrRebuildLog(
    const storage::WalOptions& wal_options, storage::WalRecovery* found) {
  storage::RebuildOptions rebuild{.applied = machine->store().applied()};
  const auto stored = StoredConfiguration();
  if (!stored.ok()) return stored.status();
  raft::Configuration configuration = *stored;
  rebuild.may_fetch = [&](const storage::SalvagedLog& log) {
    for (const storage::SalvagedEntry& kept : log.entries) {
      if (!kept.intact || kept.entry.type != raft::EntryType::kConfig) continue;
      configuration = raft::DecodeConfiguration(kept.entry.bytes()).value_or(configuration);
    }
    const bool alone = configuration.members.size() == 1 && configuration.IsMember(identity.member);
    return !alone && !options.force_new_cluster;
  };
  const std::string dir = LogDirectory(options);
  auto opened = storage::OpenOrRebuildLog(seams.fs, dir, wal_options, rebuild, found);
  if (!opened.ok()) return opened;
  auto aside = storage::ReadSetAside(*seams.fs, dir, wal_options.identity);
  if (!aside.ok()) return aside.status();
  if (aside->has_value() && options.force_new_cluster) {
    return absl::DataLossError(absl::StrCat(
        "--force-new-cluster would lose entries that this member has not repaired yet (",
        (*aside)->cause, "); use another member, or restore a backup"));
  }
  LogRepair::Environment environment;
  environment.runner = seams.runner;
  environment.logger = seams.logger;
  environment.fs = seams.fs;
  environment.wal = opened->get();
  environment.dir = dir;
  environment.boot_id = boot_id;
  environment.election_ticks = static_cast<int>(options.election_timeout / options.heartbeat);
  environment.send = [this](raft::NodeId to, PeerMessage message) {
    if (network != nullptr && network->Send(to, std::move(message))) peers_wait_ = true;
  };
  environment.on_failed = [this](const absl::Status& status) { Fatal(status); };
  log_repair =
      std::make_unique<LogRepair>(std::move(environment), *std::move(aside), found->rebuilt);
  return opened;
}

}  // namespace keelson::server
