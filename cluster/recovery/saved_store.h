// Reads a snapshot of the store through `kvd snapshot dump`, and copies its content to a cluster.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/owned_fd.h"
#include "client/keelson/client.h"
#include "cluster/model/backup_target.h"
#include "cluster/model/cluster_view.h"

namespace keelson::recovery {

// Receives one line of progress for the user.
using Reporter = std::function<void(const std::string& line)>;

// Whether the key belongs to the container layer or to the cluster's CA.
bool IsClusterKey(std::string_view key);

// Every function blocks, and is safe to repeat.
class SavedStore {
 public:
  // The file may be deleted afterwards.
  static absl::StatusOr<SavedStore> Open(const std::string& kvd, const std::string& path);

  const model::ClusterView& view() const { return view_; }

  // Returns the content of a secret of sealed_records.h. NotFound if the backup lacks its key.
  absl::StatusOr<std::string> OpenSecret(const model::SealedValue& secret,
                                         const std::string& target,
                                         const std::string& recovery_key) const;

  // Adds the roles and users, and switches authentication on if it was on. A user that the cluster
  // has already keeps its password.
  absl::Status CopyAccess(const client::Client& client, const Reporter& report) const;

  // Copies the keys that `wanted` selects, except those with a lease. Returns their number.
  absl::StatusOr<int64_t> CopyKeys(const client::Kv& kv,
                                   const std::function<bool(const std::string&)>& wanted) const;

 private:
  using Visitor = std::function<absl::Status(const JsonValue& line)>;
  absl::Status ForEachLine(const Visitor& visit) const;

  std::string kvd_;
  OwnedFd file_;
  std::vector<std::string> roles_;  // Encoded authpb messages.
  std::vector<std::string> users_;
  std::map<std::string, JsonValue> recovery_keys_;  // By their key in the store.
  bool authenticates_ = false;
  model::ClusterView view_;
};

}  // namespace keelson::recovery
