// Writes the tree of a store as a snapshot of ZooKeeper. README.md has its bytes.
#pragma once

#include "absl/status/status.h"
#include "server/node/backup.h"
#include "server/zookeeper/export_plan.h"
#include "storage/fs/fs.h"
#include "storage/mvcc/read_view.h"

namespace keelson::server::zookeeper {

// Fills the empty `file` and syncs it. The memory that this takes does not grow with the tree.
// REQUIRES: `plan` was made from the state in `view`.
absl::Status WriteSnapshot(const storage::ReadView& view, const ExportPlan& plan,
                           storage::File& file, const Backup::Progress& progress);

}  // namespace keelson::server::zookeeper
