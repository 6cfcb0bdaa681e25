// The places of a member's files, and the settings with which it opens them.
//
//   DIR/member/identity   whose directory it is
//   DIR/member/wal/       the log, unless it has a directory of its own (log_directory.h)
//   DIR/member/db/        the store, behind a pointer that a snapshot install switches
//   DIR/member/lock       held while a process runs on it
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "server/node/machine.h"
#include "server/node/node_context.h"
#include "storage/wal/wal.h"

namespace keelson::server {

std::string MemberPath(const NodeOptions& options, std::string_view name);
std::string StoreRoot(const NodeOptions& options);
storage::MvccOptions StoreOptions(const NodeContext& context);
std::unique_ptr<Machine> MakeMachine(const NodeContext& context, storage::OpenedStore store);
// Measures the disk of the log. Blocks.
absl::Status ChooseSyncMethod(const NodeContext& context, storage::WalOptions& wal_options);

}  // namespace keelson::server
