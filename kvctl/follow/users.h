// Reads the users and roles of a cluster, with the hashes of the passwords.
#pragma once

#include <optional>
#include <string>

#include "kvctl/follow/side.h"
#include "kvctl/follow/snapshot.h"

namespace keelson::kvctl::follow {

bool AreEqual(const v1::FollowUsers& a, const v1::FollowUsers& b);

// For etcd this takes a whole snapshot, so the reader keeps the last result until a cheap question
// shows a change.
class UserReader {
 public:
  // etcd 3.4 shows no sign of a new password, or of `auth enable`. This says when to read a
  // snapshot of it all the same.
  enum class Doubt { kNever, kIfQuick, kAlways };

  explicit UserReader(Side& side) : side_(side) {}

  absl::StatusOr<v1::FollowUsers> Read(const Meanwhile& meanwhile, Doubt doubt);
  // Fetches a snapshot, and keeps its users for the next Read.
  absl::StatusOr<Snapshot> FetchSnapshot(const Meanwhile& meanwhile, bool shows_progress);

  // Whether the cluster is etcd 3.4. Known after the first Read.
  bool is_old_etcd() const { return is_old_etcd_; }

 private:
  absl::StatusOr<std::string> Fingerprint();
  absl::StatusOr<std::string> Listing(bool with_details);

  Side& side_;
  bool is_old_etcd_ = false;
  std::optional<std::string> fingerprint_;  // from before `users_` were read
  v1::FollowUsers users_;
  absl::Duration snapshot_took_;
};

}  // namespace keelson::kvctl::follow
