#include "server/node/member_files.h"

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "server/node/log_caller.h"
#include "server/node/log_directory.h"
#include "storage/wal/sync_probe.h"

namespace keelson::server {

std::string MemberPath(const NodeOptions& options, std::string_view name) {
  return storage::JoinPath(storage::JoinPath(options.data_dir, "member"), name);
}

std::string StoreRoot(const NodeOptions& options) { return MemberPath(options, "db"); }

storage::MvccOptions StoreOptions(const NodeContext& context) {
  storage::MvccOptions store_options = context.options.thresholds.store;
  store_options.fs = context.store_fs;
  store_options.manual_background = context.options.manual_background;
  store_options.compactions_paused = true;  // until PauseCompactionsWithoutRoom finds room
  store_options.block_cache_bytes = context.options.block_cache_bytes;
  store_options.recent_bytes = context.options.recent_bytes;
  store_options.spill_bytes = context.options.spill_bytes;
  store_options.gap_records = context.options.gap_records;
  store_options.gap_bytes = context.options.gap_bytes;
  store_options.now_micros = [loop = context.loop] { return loop->LiveMicros(); };
  return store_options;
}

std::unique_ptr<Machine> MakeMachine(const NodeContext& context, storage::OpenedStore store) {
  return std::make_unique<Machine>(
      std::move(store), Origin{context.identity.member.value(), context.boot_id},
      context.options.entry_version, context.loop, context.options.requests);
}

absl::Status ChooseSyncMethod(const NodeContext& context, storage::WalOptions& wal_options) {
  auto probe =
      storage::ProbeSyncMethod(*context.fs,
                               context.options.wal_dir.empty() ? MemberPath(context.options, "")
                                                               : LogDirectory(context.options),
                               [&context] { return context.loop->BootNanos(); });
  // Without room for the probe's file the log starts with the default.
  if (!probe.ok() && !absl::IsResourceExhausted(probe.status())) return probe.status();
  if (probe.ok()) {
    wal_options.method = probe->best;
    wal_options.direct = probe->direct;
    context.logger->Info(
        kNodeCaller, "measured the disk's sync methods",
        {{"fdatasync-p50-us", probe->fdatasync_p50_nanos / 1000},
         {"dsync-p50-us", probe->dsync_p50_nanos / 1000},
         {"direct-p50-us", probe->direct_p50_nanos / 1000},
         {"io-uring", probe->direct},
         {"chosen", probe->best == storage::SyncMethod::kDsync ? "O_DSYNC" : "fdatasync"}});
  }
  return absl::OkStatus();
}

}  // namespace keelson::server
