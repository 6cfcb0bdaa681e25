// What a node is made from, besides the seams.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "raft/config.h"
#include "raft/types.h"
#include "server/apply/entry_version.h"
#include "server/apply/request_table.h"
#include "server/node/member_change.h"
#include "server/node/slice_limits.h"
#include "server/node/thresholds.h"
#include "server/seams/seams.h"

namespace keelson::server {

// Version numbers that clients and monitoring see: those of the etcd release whose API we serve.
inline constexpr const char* kApiVersion = "3.6.0";
inline constexpr const char* kStorageVersion = "3.6.0";
// The same for the cluster: that of the oldest version which reads the cluster's log entries
// (ClusterFacts::version); "not_decided" while no leader has said it.
inline const char* ClusterApiVersion(uint32_t entry_version) {
  return entry_version == 0 ? "not_decided" : "3.6.0";
}

// How much history a cluster keeps when nobody compacts it.
struct AutoCompaction {
  enum class Mode { kOff, kPeriodic, kRevision };
  Mode mode = Mode::kOff;
  Duration period{};      // kPeriodic
  int64_t revisions = 0;  // kRevision
  // The policy is the ZooKeeper port's default. Less history is kept while the store has more than
  // three quarters of its quota, and below that all is kept if etcd's clients have keys.
  bool yields_to_quota = false;
  int64_t disk_share_bytes = INT64_MAX;  // It takes the place of a quota that is larger.
};

struct NodeOptions {
  std::string name = "default";
  std::string data_dir;                  // holds member/identity, member/wal, member/db
  std::string wal_dir;                   // in place of member/wal; "" = there
  std::vector<std::string> client_urls;  // advertised

  // The members of a new cluster by name, with their peer URLs; this one among them. This and the
  // rest up to `joined` count at a first start only: later ones warn of what differs.
  std::map<std::string, std::vector<std::string>> initial_cluster;
  // Why no first start is possible with these flags; OK if one is.
  absl::Status first_start_error;
  std::string initial_cluster_token = "etcd-cluster";
  // The cluster runs already. `joined`, what its members told of this one, is needed on a fresh
  // data directory and ignored on any other.
  bool initial_cluster_existing = false;
  struct Joined {
    uint64_t cluster_id = 0;
    raft::NodeId member;
  };
  std::optional<Joined> joined;
  // Of a member made from a snapshot: which one. The cluster gets another id than one that was
  // begun with the same members, so that clients and hosts see that it does not go on from there.
  std::string restored_from;
  // Where the others are to reach this member; empty: not said.
  std::vector<std::string> peer_urls;
  // Makes this member the only one of its cluster before it starts, with all that its log holds.
  bool force_new_cluster = false;
  MemberRules member_rules;   // by which this member, while it leads, judges changes
  bool auto_promote = false;  // as the leader: makes learners voters once they are in sync

  Duration heartbeat = std::chrono::milliseconds(100);
  Duration election_timeout = std::chrono::milliseconds(1000);
  // A disk or a log without progress for so long is stalled. ScaleTimeout applies to it.
  Duration stall_timeout = std::chrono::seconds(5);

  int64_t quota_bytes = 50'000'000'000;  // negative: none
  int64_t max_delete_bytes = 256 << 20;  // negative: none
  // Released versions had this quota and no such limit, and their clients must keep working.
  int64_t limit_deletes_above_bytes = int64_t{2} << 30;
  int64_t max_txn_ops = 128;
  size_t max_request_bytes = 1536 << 10;

  AutoCompaction auto_compaction;
  bool serves_zookeeper = false;  // other protocols cannot take the empty prefix of its tree

  // Log and store. The simulator makes them small.
  uint64_t wal_segment_bytes = 16 << 20;
  uint64_t flush_after_bytes = 32 << 20;  // unflushed tail that a restart would replay
  uint64_t keep_log_entries = 5000;       // behind the flushed index, for members that lag
  uint64_t keep_log_bytes = 64 << 20;     // the same, whichever is less
  // The data directory notes how far the log is, at each start and so often while it grows: copies
  // of the log that are older than that are recognised.
  Duration note_log_every = std::chrono::minutes(10);
  // Kept free for deletes and compactions on a full disk; half of it free counts as full.
  uint64_t disk_reserve_bytes = 64 << 20;
  uint64_t block_cache_bytes = 32 << 20;
  uint64_t recent_bytes = 128 << 20;  // See storage::MvccOptions.
  uint64_t spill_bytes = 8 << 20;     // Likewise.
  uint64_t gap_records = 16;          // Likewise.
  uint64_t gap_bytes = 4 << 20;       // Likewise.
  size_t cold_gets_in_a_turn = 8;     // Further gets that miss the cache are read beside the loop.
  bool manual_background = false;
  bool probe_sync_method = true;
  size_t snapshot_chunk_bytes = 1 << 20;
  size_t snapshot_window_bytes = 4 << 20;
  uint64_t snapshot_bytes_per_second = 1 << 30;
  Duration resume_snapshot_within = std::chrono::minutes(10);

  // Entries in one message to a peer, and what is on the way to it unacknowledged.
  size_t append_message_bytes = 1 << 20;
  size_t append_window_bytes = 8 << 20;

  // How often members compare all of their states, and read all of their files, at most; zero:
  // never. Large stores take longer.
  Duration corrupt_check_time = std::chrono::seconds(3);

  // A member that has needed so many repairs of its store stays out of service. The count restarts
  // after `forget_repairs_after` of uninterrupted service.
  uint32_t max_store_repairs = 3;
  Duration forget_repairs_after = std::chrono::hours(24);

  // Of longer leases the log is told what is left, so often.
  Duration lease_checkpoint_every = std::chrono::minutes(5);

  // What is kept of named writes. The same on all members of a cluster, for ever.
  RequestLimits requests;

  Thresholds thresholds;
  SliceLimits apply;  // in one turn of the loop
  // Client writes that wait at this member.
  size_t max_pending_writes = 20000;
  Duration slow_apply = std::chrono::milliseconds(100);

  // Quiet watchers that want it are told how far they are.
  Duration watch_progress_interval = std::chrono::minutes(10);

  // What clients are told as the server's version, "X.Y.Z".
  std::string api_version = kApiVersion;
  std::string build_version;  // of Keelson, for /version

  // The newest log entries that this member reads.
  uint32_t entry_version = kEntryVersion;
};

}  // namespace keelson::server
