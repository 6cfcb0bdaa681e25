// Which member of which cluster a data directory belongs to.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "raft/config.h"
#include "raft/types.h"
#include "server/node/node_options.h"
#include "server/seams/seams.h"
#include "storage/fs/fs.h"

namespace keelson::server {

// A restore builds the member in this subdirectory of the data directory.
inline constexpr char kRestoreStaging[] = ".restoring";

// What a data directory knows of its log, which may lie on another disk.
struct LogTie {
  std::string wal_dir;  // NodeOptions::wal_dir of the last start
  uint64_t group = 0;   // the log holds it (storage::Wal::durable_group); 0: not begun yet
  uint64_t store_generation = 0;  // whose applied entries the log covers
  bool alone = false;             // the cluster had no other member

  friend bool operator==(const LogTie&, const LogTie&) = default;
};

struct Identity {
  uint32_t format = 0;  // of the file: proto/keelson/node.proto
  uint64_t cluster_id = 0;
  raft::NodeId member;
  uint64_t incarnation = 0;
  std::string name;
  // What the member starts from when its store is empty; no members for one that joins.
  raft::Configuration initial_configuration;
  bool forced = false;             // the last start had --force-new-cluster
  std::string token;               // of the first start; "" if that was not kept
  std::optional<LogTie> log = {};  // nullopt: written by a version that did not keep it
};

// The id that etcd gives to a first member: by its peer URLs (in any order) and the cluster token.
// Never 0. Only for a data directory that is made now: existing ones keep the ids they have.
raft::NodeId MemberIdOf(std::vector<std::string> peer_urls, std::string_view token);

// The id that etcd gives to a new cluster: by its first members' ids. Never 0. Used as MemberIdOf.
uint64_t ClusterIdOf(const std::map<std::string, std::vector<std::string>>& initial_cluster,
                     std::string_view token);

// The configuration that all initial members start from.
raft::Configuration InitialConfiguration(
    const std::map<std::string, std::vector<std::string>>& initial_cluster, std::string_view token);

// Whether options.data_dir is a member's already.
absl::StatusOr<bool> HasIdentity(storage::FileSystem& fs, const NodeOptions& options);

// Refuses a directory with an unfinished restore, in which a new member would start empty.
absl::Status CheckNotRestoring(storage::FileSystem& fs, const NodeOptions& options);

// Reads the identity of options.data_dir, whatever the flags of a first start say. In a fresh
// directory it makes one, after it has named the log's directory its own. Errors:
//   InvalidArgument     the flags of a first start are wrong, or don't name this member
//   FailedPrecondition  the directory holds data of etcd, or without an identity; or the log's
//                       directory holds a log. Or the directory is fresh, and the member is to join
//                       without options.joined, or to be made the only one
//   DataLoss            the identity can't be read
absl::StatusOr<Identity> OpenIdentity(storage::FileSystem& fs, const NodeOptions& options,
                                      const Random& random);

// Replaces the identity's file, durably.
absl::Status SaveIdentity(storage::FileSystem& fs, const std::string& data_dir,
                          const Identity& identity);

}  // namespace keelson::server
