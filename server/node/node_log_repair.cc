// How the node opens a log that may be damaged, and wires its repair.
#include <utility>

#include "absl/strings/str_cat.h"
#include "raft/config_codec.h"
#include "server/node/log_directory.h"
#include "server/node/node_impl.h"
#include "storage/wal/rebuild.h"

namespace keelson::server {

absl::StatusOr<std::unique_ptr<storage::Wal>> Node::Impl::OpenOrRebuildLog(
    const storage::WalOptions& wal_options, storage::WalRecovery* found) {
  storage::RebuildOptions rebuild{.applied = machine->store().applied()};
  raft::Configuration configuration = identity.initial_configuration;
  if (!machine->store().configuration().empty()) {
    const auto stored = DecodeAppliedConfiguration(machine->store().configuration());
    if (!stored.ok()) return stored.status();
    auto decoded = raft::DecodeConfiguration(stored->configuration);
    if (!decoded.ok()) return decoded.status();
    configuration = *std::move(decoded);
  }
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
