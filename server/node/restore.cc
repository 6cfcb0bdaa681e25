#include "server/node/restore.h"

#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/try.h"
#include "proto/keelson/zookeeper_keys.h"
#include "server/apply/authority_keys.h"
#include "server/apply/cluster_facts.h"
#include "server/node/backup.h"
#include "server/node/identity.h"
#include "server/node/log_directory.h"
#include "storage/snapshot/install.h"
#include "storage/wal/log_owner.h"
#include "storage/wal/wal.h"

namespace keelson::server {
namespace {

using storage::FileSystem;
using storage::JoinPath;

// In kRestoreStaging: the directory in which the restore began a log, found empty before.
constexpr char kLogMark[] = "log-directory";
constexpr size_t kMarkBytes = 64 << 10;
// A file system's own: there since it was made.
constexpr char kLostAndFound[] = "lost+found";

absl::Status CheckFree(FileSystem& fs, const std::string& flag, const std::string& dir) {
  auto names = fs.List(dir);
  if (absl::IsNotFound(names.status())) return absl::OkStatus();
  if (!names.ok()) return names.status();
  std::erase(*names, kRestoreStaging);
  std::erase(*names, kLostAndFound);
  // Of a start that ended before it made its member; a log has more files.
  if (flag == "wal-dir") std::erase_if(*names, storage::IsLogOwnerFile);
  if (names->empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("--", flag, " ", dir, " is not empty; name another directory, or move it away"));
}

// Whether the log in the directory of `staged` is that of the interrupted restore. A member may
// have begun there since. Older versions named no owner.
bool BeganByRestore(FileSystem& fs, const NodeOptions& staged, const Random& random) {
  const auto owner = storage::ReadLogOwner(fs, staged.wal_dir);
  if (!owner.ok()) return false;
  if (!owner->has_value()) return true;
  const auto known = HasIdentity(fs, staged);
  if (!known.ok() || !*known) return false;  // it ended before its log began
  const auto identity = OpenIdentity(fs, staged, random);
  return identity.ok() && **owner == LogOwnerOf(*identity);
}

// Takes back a log that a restore, interrupted since, began: as `mark` says.
absl::Status ClearLog(FileSystem& fs, const std::string& mark, const NodeOptions& staged,
                      const Random& random) {
  const std::string& wal_dir = staged.wal_dir;
  const auto marked = storage::ReadFile(fs, mark, kMarkBytes);
  if (absl::IsNotFound(marked.status())) return absl::OkStatus();
  if (!marked.ok()) return marked.status();
  if (*marked != wal_dir || !BeganByRestore(fs, staged, random)) return absl::OkStatus();
  const auto names = fs.List(wal_dir);
  if (absl::IsNotFound(names.status())) return absl::OkStatus();
  if (!names.ok()) return names.status();
  for (const std::string& name : *names) {
    if (name == kLostAndFound) continue;
    if (auto status = fs.RemoveAll(JoinPath(wal_dir, name)); !status.ok()) return status;
  }
  return fs.SyncDirectory(wal_dir);
}

Backup::Progress Telling(const RestoreOptions& options, const char* what) {
  if (!options.progress) return {};
  return [&options, what](uint64_t done, uint64_t total) { options.progress(what, done, total); };
}

// A ZooKeeper client must not resume its session, because the backup may lack a lock that it
// holds. The session's nodes stay for its timeout, in which their owner learns of the expiry.
absl::Status LockOutSessions(storage::ApplyBatch& batch) {
  batch.BeginRequest();
  KEELSON_TRY_VALUE(root, batch.Get(zookeeper_keys::kRootStat));
  KEELSON_TRY_VALUE(sessions, batch.Range(storage::KeyRange::Prefix(zookeeper_keys::kSessions)));
  for (size_t i = 0; root != nullptr && i < sessions.size(); ++i) {
    const std::string without_password = v1::ZooKeeperSession().SerializeAsString();
    KEELSON_TRY(batch.Put(sessions[i]->key, without_password, sessions[i]->lease).status());
  }
  batch.EndRequest();
  return absl::OkStatus();
}

// Nothing of the old cluster stays but its data.
absl::Status MakeAnew(storage::MvccStore& store, const Backup& backup, int64_t bump_revision) {
  ClusterFacts facts;
  if (auto status = facts.Load(store); !status.ok()) return status;
  {
    const auto batch = store.NewBatch();
    facts.ForgetMembers(*batch);
    if (!backup.is_final_state()) KEELSON_TRY(LockOutSessions(*batch));
    if (bump_revision > 0) batch->SkipRevisions(bump_revision);
    // Without an applied configuration the identity's counts.
    const auto committed = batch->Commit(store.applied(), std::string());
    if (!committed.ok()) return committed.status();
  }
  auto flush = store.StartFlush();
  if (!flush.ok()) return flush.status();
  KEELSON_CHECK(*flush != nullptr, "there is something to flush");
  return (*flush)->Run();
}

// A log that begins behind what the store has applied. Returns its last group.
absl::StatusOr<uint64_t> BeginLog(FileSystem& fs, const std::string& dir, const Identity& identity,
                                  raft::EntryId applied, uint64_t segment_bytes,
                                  const Random& random) {
  storage::WalOptions options;
  options.identity = {identity.cluster_id, identity.member.value()};
  options.segment_bytes = segment_bytes;
  options.on_demand_bytes = std::min(options.on_demand_bytes, segment_bytes);
  options.random = random;
  storage::WalRecovery found;
  auto wal = storage::Wal::Open(&fs, dir, std::move(options), &found);
  if (!wal.ok()) return wal.status();
  (*wal)->SaveSnapshotMarker(applied, {applied.term, raft::NodeId(), applied.index});
  auto write = (*wal)->TakeWrite();
  KEELSON_CHECK(write != nullptr, "a marker is something to write");
  (void)write->Run();
  if (auto status = (*wal)->WriteDone(std::move(write)); !status.ok()) return status;
  return (*wal)->durable_group();
}

// The directory itself stays, because it is the mark of the unfinished restore.
absl::Status ClearStaging(FileSystem& fs, const std::string& staging) {
  KEELSON_TRY_VALUE(names, fs.List(staging));
  for (const std::string& name : names) KEELSON_TRY(fs.RemoveAll(JoinPath(staging, name)));
  return absl::OkStatus();
}

}  // namespace

absl::Status BeginRestore(FileSystem& fs, const RestoreOptions& options) {
  const std::string& dir = options.member.data_dir;
  KEELSON_TRY(CheckFree(fs, "data-dir", dir));
  // Scripts try a restore before a cluster's very first start, too.
  if (options.backup == nullptr && !fs.Exists(options.archive).value_or(true))
    return absl::OkStatus();
  return storage::CreateDirectoriesDurably(fs, JoinPath(dir, kRestoreStaging));
}

absl::StatusOr<Restored> RestoreMember(FileSystem& fs, const RestoreOptions& options,
                                       const Random& random) {
  KEELSON_CHECK(!options.member.initial_cluster_existing, "a restored member begins a cluster");
  const std::string& dir = options.member.data_dir;
  const std::string& wal_dir = options.member.wal_dir;
  KEELSON_TRY(BeginRestore(fs, options));
  NodeOptions staged = options.member;
  staged.data_dir = JoinPath(dir, kRestoreStaging);
  absl::StatusOr<std::shared_ptr<const Backup>> backup = options.backup;
  if (options.backup == nullptr) backup = Backup::Open(fs, options.archive);
  if (!backup.ok()) return backup.status();
  staged.restored_from = absl::StrCat((*backup)->mark(), " ", options.bump_revision);
  const std::string mark = JoinPath(staged.data_dir, kLogMark);
  if (!wal_dir.empty()) {
    if (auto status = ClearLog(fs, mark, staged, random); !status.ok()) return status;
    if (auto status = CheckFree(fs, "wal-dir", wal_dir); !status.ok()) return status;
  }
  if (!options.skip_checksum) {
    if (auto status = (*backup)->Verify(Telling(options, "checking")); !status.ok()) return status;
  }

  KEELSON_TRY(ClearStaging(fs, staged.data_dir));
  // Before anything is written there.
  if (!wal_dir.empty()) KEELSON_TRY(storage::WriteFileDurably(fs, mark, wal_dir));
  auto identity = OpenIdentity(fs, staged, random);
  if (!identity.ok()) return identity.status();
  const std::string member_dir = JoinPath(staged.data_dir, "member");
  const std::string root = JoinPath(member_dir, "db");
  storage::MvccOptions store_options;
  store_options.fs = options.store_fs;
  store_options.manual_background = staged.manual_background;
  const auto unpacked = (*backup)->Unpack(root, store_options, Telling(options, "restoring"));
  if (!unpacked.ok()) return unpacked;

  Restored restored{identity->cluster_id, identity->member.value(), 0, 0, 0};
  raft::EntryId applied;
  uint64_t generation = 0;
  {
    auto opened = storage::OpenCurrent(&fs, root, store_options);
    if (!opened.ok()) return opened.status();
    KEELSON_TRY(MakeAnew(*opened->store, **backup, options.bump_revision));
    applied = opened->store->applied();
    restored.revision = opened->store->revision();
    restored.keys = opened->store->key_count();
    restored.identities =
        opened->store->View()->Count(storage::KeyRange::Prefix(kIdentityKeys)).value_or(0);
    generation = opened->generation;
  }
  const auto group =
      BeginLog(fs, LogDirectory(staged), *identity, applied, staged.wal_segment_bytes, random);
  if (!group.ok()) return group.status();
  identity->log = LogTie{wal_dir, *group, generation};
  if (auto status = SaveIdentity(fs, staged.data_dir, *identity); !status.ok()) return status;
  if (auto status = fs.Rename(member_dir, JoinPath(dir, "member")); !status.ok()) return status;
  KEELSON_TRY(fs.SyncDirectory(dir));  // The member is durable before the mark goes.
  if (auto status = fs.RemoveAll(staged.data_dir); !status.ok()) return status;
  if (auto status = fs.SyncDirectory(dir); !status.ok()) return status;
  return restored;
}

}  // namespace keelson::server
