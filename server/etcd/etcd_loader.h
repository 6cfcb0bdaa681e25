// Brings the content of etcd's database into an empty store.
//
//   versions up to the compaction: the newest of each key, as it is
//      --> changes after it: request by request, so that the store makes the same revisions
//      --> leases
//      --> Keelson's extras if they are current, otherwise etcd's users and roles
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "proto/etcd/kv.pb.h"
#include "server/etcd/etcd_backup.h"
#include "server/etcd/etcd_keys.h"
#include "storage/bolt/bolt_file.h"
#include "storage/mvcc/mvcc_store.h"

namespace keelson::server {

// Used once. All outlive it.
class EtcdLoader {
 public:
  EtcdLoader(const BoltReader& database, storage::MvccStore& store,
             const EtcdBackup::Progress& progress)
      : database_(database), store_(store), progress_(progress) {}

  absl::Status Run();

 private:
  absl::Status ReadCompaction();
  absl::Status TakeVersion(std::string_view key, std::string_view value);
  absl::Status TakeOld(const etcd::RevisionKey& at, const mvccpb::KeyValue& pair);
  absl::Status ReplayCompactedRevision();
  absl::Status PrepareReplay(const etcd::RevisionKey& at, const mvccpb::KeyValue& pair);
  absl::Status TakeChange(const etcd::RevisionKey& at, const mvccpb::KeyValue& pair);
  // Ends the open request, if there is one, and goes to the revision before `main`.
  void GoTo(int64_t main);
  // Opens the request that makes `revision`, with its time and author if the file has them.
  absl::Status BeginRevision(int64_t revision);
  absl::Status LoadLeases();
  absl::Status LoadAccess();
  absl::StatusOr<bool> HasCurrentExtras() const;
  absl::StatusOr<uint64_t> ExtraNumber(const char* name) const;
  absl::Status LoadExtras();
  // Commits and begins another batch if this one is large. REQUIRES: no open request.
  absl::Status CommitIfLarge();
  absl::Status Commit();

  const BoltReader& database_;
  storage::MvccStore& store_;
  const EtcdBackup::Progress& progress_;
  std::unique_ptr<storage::ApplyBatch> batch_;
  // A log begins behind the state, and needs an entry to begin behind.
  raft::EntryId applied_{raft::Term(1), raft::Index(1)};
  // The changes of the compaction revision, until all of them are read.
  std::vector<std::pair<etcd::RevisionKey, mvccpb::KeyValue>> at_compaction_;
  bool has_extras_ = false;
  int64_t compacted_ = -1;  // -1: never
  int64_t open_ = 0;        // revision of the open request; 0: there is none
  int64_t newest_ = 1;      // revision of the last version
  uint64_t done_ = 0;       // bytes of the database
  uint64_t gathered_ = 0;   // of these in the batch
};

}  // namespace keelson::server
