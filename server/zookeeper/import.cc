#include "server/zookeeper/import.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/sha256.h"
#include "base/try.h"
#include "proto/keelson/zookeeper_keys.h"
#include "server/znodes/path.h"
#include "server/znodes/records.h"
#include "server/zookeeper/files.h"
#include "storage/snapshot/install.h"

namespace keelson::server::zookeeper {
namespace {

using storage::FileSystem;

struct ZxidFile {
  int64_t zxid = 0;
  std::string path;
  auto operator<=>(const ZxidFile&) const = default;
};

// Lists the files PREFIX + ZXID in `directory` or its version-2, by ascending zxid.
std::vector<ZxidFile> ListFiles(FileSystem& fs, std::string directory, std::string_view prefix) {
  const std::string inner = storage::JoinPath(directory, "version-2");
  if (fs.Exists(inner).value_or(false)) directory = inner;
  std::vector<ZxidFile> files;
  for (const std::string& name : fs.List(directory).value_or(std::vector<std::string>())) {
    if (!name.starts_with(prefix)) continue;
    int64_t zxid = 0;
    const auto parsed =
        std::from_chars(name.data() + prefix.size(), name.data() + name.size(), zxid, 16);
    const std::string_view suffix = parsed.ptr;
    if (parsed.ec != std::errc() || zxid < 0 ||
        !(suffix.empty() || suffix == ".gz" || suffix == ".snappy"))
      continue;
    files.push_back({zxid, storage::JoinPath(directory, name)});
  }
  std::sort(files.begin(), files.end());
  return files;
}

absl::Status InFile(const ZxidFile& file, const absl::Status& status) {
  return status.ok() ? status
                     : absl::DataLossError(absl::StrCat(file.path, ": ", status.message()));
}

absl::StatusOr<ImportedTree> ReadSnapshot(FileSystem& fs, const ZxidFile& file) {
  KEELSON_TRY_VALUE(stored, storage::ReadFile(fs, file.path, SIZE_MAX));
  KEELSON_TRY_VALUE(bytes, DecompressSnapshot(file.path, std::move(stored)));
  return ParseSnapshot(bytes, file.zxid);
}

// A server of 3.4 has no snapshot until its log has grown. That log begins with the first change.
ImportedTree ReadNewestSnapshot(FileSystem& fs, const std::vector<ZxidFile>& snapshots,
                                std::vector<std::string>* notes) {
  for (auto file = snapshots.rbegin(); file != snapshots.rend(); ++file) {
    absl::StatusOr<ImportedTree> tree = ReadSnapshot(fs, *file);
    if (tree.ok()) return *std::move(tree);
    notes->push_back(absl::StrCat("skipped ", InFile(*file, tree.status()).message()));
  }
  ImportedTree tree;
  for (const std::string_view path : kFixedPaths) tree.Add(path, {FixedZnode(path)});
  return tree;
}

// Fills an empty store in batches.
class StoreFiller {
 public:
  explicit StoreFiller(storage::MvccStore& store) : store_(store), batch_(store.NewBatch()) {}

  absl::Status AddSession(int64_t id, int32_t timeout_ms, int64_t zxid) {
    v1::ZooKeeperSession session;
    session.set_timeout_ms(timeout_ms);
    session.set_password_hash(HashOfDerivedPassword(id));
    batch_->PutLease(id, absl::StrCat(std::max(timeout_ms, 0) / 1000 + 2));
    return Add({zookeeper_keys::SessionKey(id), session.SerializeAsString(), zxid, zxid, 1, id});
  }

  absl::Status AddNode(const std::string& path, const ImportedNode& node) {
    const v1::Znode& znode = node.znode;
    const int64_t created = std::max<int64_t>(znode.czxid(), 1);
    const int64_t modified = std::max(znode.mzxid(), created);
    const int64_t version = int64_t{static_cast<uint32_t>(znode.version())} + 1;
    KEELSON_TRY(Add({zookeeper_keys::DataKey(path), node.data, created, modified, version, 0}));
    if (IsExpiring(znode))
      KEELSON_TRY(Add({zookeeper_keys::ExpiringKey(path), "", created, created, 1, 0}));
    return Add({zookeeper_keys::StatKey(path), znode.SerializeAsString(), created,
                std::max(modified, znode.pzxid()), 1, LeaseOf(znode)});
  }

  absl::Status Finish(int64_t revision) {
    if (revision > batch_->revision()) batch_->SkipRevisions(revision - batch_->revision());
    return Commit(0);
  }

 private:
  absl::Status Add(const storage::KeyValue& pair) {
    constexpr size_t kBatchBytes = 4 << 20;
    constexpr uint64_t kFlushBytes = 64 << 20;
    KEELSON_TRY(batch_->TakeOver({pair.mod_revision, 0}, pair.key, &pair));
    bytes_ += pair.key.size() + pair.value.size();
    return bytes_ < kBatchBytes ? absl::OkStatus() : Commit(kFlushBytes);
  }

  absl::Status Commit(uint64_t flush_from) {
    // A log needs an entry to begin behind.
    KEELSON_TRY(batch_->Commit({raft::Term(1), raft::Index(1)}).status());
    batch_ = nullptr;
    bytes_ = 0;
    if (store_.unflushed_bytes() >= flush_from) {
      KEELSON_TRY_VALUE(flush, store_.StartFlush());
      if (flush != nullptr) KEELSON_TRY(flush->Run());
    }
    batch_ = store_.NewBatch();
    return absl::OkStatus();
  }

  storage::MvccStore& store_;
  std::unique_ptr<storage::ApplyBatch> batch_;
  size_t bytes_ = 0;
};

class BackupOfZooKeeper final : public Backup {
 public:
  BackupOfZooKeeper(FileSystem& fs, ImportedTree tree) : fs_(fs), tree_(std::move(tree)) {}

  // Members that were made from different states get different cluster ids, and refuse each other.
  std::string mark() const override {
    Sha256 hash;
    for (const auto& [path, node] : tree_.nodes) {
      hash.Add(absl::StrCat(path, " ", node.znode.SerializeAsString(), " ", node.data));
    }
    for (const auto& [id, timeout] : tree_.sessions) hash.Add(absl::StrCat(id, " ", timeout, " "));
    return absl::StrCat("zookeeper ", tree_.zxid, " ", GetBig<uint64_t>(hash.Finish().data()));
  }

  bool is_final_state() const override { return true; }

  // All checksums were verified when the files were read.
  absl::Status Verify(const Progress&) const override { return absl::OkStatus(); }

  absl::Status Unpack(const std::string& root, const storage::MvccOptions& options,
                      const Progress& progress) const override {
    KEELSON_TRY(storage::CreateDirectoriesDurably(fs_, root));
    KEELSON_TRY_VALUE(opened, storage::OpenCurrent(&fs_, root, options));
    StoreFiller filler(*opened.store);
    const int64_t revision = std::max<int64_t>(tree_.zxid, 2);
    KEELSON_TRY(filler.Finish(revision));
    for (const auto& [id, timeout] : tree_.sessions)
      KEELSON_TRY(filler.AddSession(id, timeout, revision));
    uint64_t done = 0;
    for (const auto& [path, node] : tree_.nodes) {
      KEELSON_TRY(filler.AddNode(path, node));
      if (progress) progress(++done, tree_.nodes.size());
    }
    return filler.Finish(revision);
  }

 private:
  FileSystem& fs_;
  const ImportedTree tree_;
};

// The name of a snapshot proves its changes, except for a count of 0, which only begins an epoch.
// Its nodes prove the changes that were made while it was written.
absl::Status CheckLogsAreComplete(const ImportedTree& tree,
                                  const std::vector<ZxidFile>& snapshots) {
  int64_t proven = snapshots.empty() ? 0 : snapshots.back().zxid;
  if ((proven & UINT32_MAX) == 0) proven = 0;
  for (const auto& [path, node] : tree.nodes) {
    const int64_t newest = std::max({node.znode.czxid(), node.znode.mzxid(), node.znode.pzxid()});
    if (path != kConfigPath && newest > tree.zxid) proven = std::max(proven, newest);
  }
  if (tree.logged_zxid >= proven) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat(
      "the logs end at zxid 0x", absl::Hex(tree.logged_zxid), ", but the snapshots reach 0x",
      absl::Hex(proven),
      ". Copy all log files, and give ZooKeeper's dataLogDir by --zookeeper-log-dir. If none is "
      "missing, start ZooKeeper, connect a client once, and stop it again"));
}

}  // namespace

bool IsDataDirectory(FileSystem& fs, const std::string& path) {
  return fs.Exists(storage::JoinPath(path, "version-2")).value_or(false) ||
         !ListFiles(fs, path, "snapshot.").empty() || !ListFiles(fs, path, "log.").empty();
}

absl::StatusOr<Import> ReadDataDirectory(FileSystem& fs, const std::string& path,
                                         const std::optional<std::string>& log_directory) {
  const std::vector<ZxidFile> snapshots = ListFiles(fs, path, "snapshot.");
  const std::vector<ZxidFile> logs = ListFiles(fs, log_directory.value_or(path), "log.");
  if (logs.empty()) {
    return absl::FailedPreconditionError(
        absl::StrCat(log_directory.value_or(path),
                     " has no readable log files, so the newest writes would be lost; "
                     "give ZooKeeper's dataLogDir by --zookeeper-log-dir"));
  }
  Import import;
  ImportedTree tree = ReadNewestSnapshot(fs, snapshots, &import.notes);
  if (tree.zxid == 0 && snapshots.empty() && logs[0].zxid != 1 &&
      logs[0].zxid != (int64_t{1} << 32) + 1) {
    return absl::FailedPreconditionError(
        absl::StrCat(path, " has no snapshot; give ZooKeeper's dataDir"));
  }
  for (size_t i = 0; i < logs.size(); ++i) {
    if (i + 1 < logs.size() && logs[i + 1].zxid - 1 <= tree.zxid) continue;
    KEELSON_TRY_VALUE(bytes, storage::ReadFile(fs, logs[i].path, SIZE_MAX));
    KEELSON_TRY(InFile(logs[i], ReplayLog(bytes, &tree)));
  }
  KEELSON_TRY(CheckLogsAreComplete(tree, snapshots));
  if (tree.has_torn_log) {
    import.notes.push_back(logs.back().path +
                           " ends inside a record; unless ZooKeeper has crashed, the copy is cut "
                           "off and lacks the newest writes");
  }
  KEELSON_TRY(tree.Finish());
  import.notes.push_back(absl::StrCat("read ", tree.nodes.size(), " znodes and ",
                                      tree.sessions.size(), " sessions up to zxid 0x",
                                      absl::Hex(tree.zxid)));
  if (tree.nodes.find(kQuotaPath)->second.znode.children() > 0) {
    import.notes.emplace_back("the quotas below /zookeeper/quota are kept, but not enforced");
  }
  import.backup = std::make_shared<BackupOfZooKeeper>(fs, std::move(tree));
  return import;
}

}  // namespace keelson::server::zookeeper
