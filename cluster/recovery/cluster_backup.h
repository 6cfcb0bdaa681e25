// Saves the releases and the store to TARGET/cluster, and removes old snapshots there.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "client/keelson/client.h"
#include "cluster/api/host_client.h"
#include "cluster/recovery/backup_plan.h"

namespace keelson::recovery {

// A random name that a cluster passes on to those that are restored or recovered from its backups.
inline constexpr char kLineageKey[] = "/keelson/settings/_/lineage";

inline constexpr char kStoreFile[] = "store.db";
bool IsStoreSnapshot(const restic::Snapshot& snapshot);
// The times of the backups of the store that stay. Those that only follow a deployment have the tag
// `cause`, and push no other one out.
std::set<model::Millis> RetainedStores(const std::vector<restic::Snapshot>& snapshots,
                                       const model::Retention& keep);

struct ClusterBackup {
  std::string target = {};
  BackupPlan plan = {};
  std::string directory = {};  // For restic's cache, and for one release at a time.
  restic::Control control = {};
};

struct ClusterBackupResult {
  bool has_store = false;  // A release that cannot be saved does not hold the store back.
  absl::Status status = {};
  absl::Status loss = {};  // An error if the target has lost data of earlier backups.
};

// For the scheduler leader. Blocks.
ClusterBackupResult BackUpCluster(const client::Client& client, api::HostClient& agents,
                                  const ClusterBackup& backup);

}  // namespace keelson::recovery
