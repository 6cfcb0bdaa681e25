#include "server/backup/replay.h"

#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "proto/keelson/backup_files.h"
#include "proto/keelson/entry.pb.h"
#include "server/apply/plain_puts.h"
#include "server/backup/state_hasher.h"
#include "server/node/machine.h"

namespace keelson::server {
namespace {

constexpr uint64_t kReplayFlushBytes = 32 << 20;
constexpr int kReplayEntryDepth = 120;  // as Machine allows
constexpr SliceLimits kReplaySlice{.entries = 4096};

// Without the drops, the store would need room for all history of the chain.
absl::Status FlushReplayed(storage::MvccStore& store) {
  KEELSON_TRY_VALUE(flush, store.StartFlush());
  if (flush != nullptr) KEELSON_TRY(flush->Run());
  do {
    if (const auto drop = store.StartDropHistory()) KEELSON_TRY(drop->Run());
  } while (store.has_more_to_drop());
  return absl::OkStatus();
}

absl::Status CompareHashes(const v1::StateHash& recorded, const v1::StateHash& found) {
  const char* differs = nullptr;
  if (found.users_and_roles() != recorded.users_and_roles()) differs = "users and roles";
  if (found.leases() != recorded.leases()) differs = "leases";
  if (found.keys() != recorded.keys() || found.revision() != recorded.revision()) differs = "keys";
  if (differs == nullptr) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat("the restored ", differs,
                                          " differ from those of the cluster at revision ",
                                          recorded.revision(), "; take a new full backup"));
}

// Each part of an entry makes one revision at most. Entries of other kinds have no parts.
int CountParts(const v1::LogEntry& entry) {
  return entry.puts_size() + entry.lease_expire().id_size() +
         entry.zookeeper().writes().write_size() + entry.zookeeper().reap().path_size();
}

void RemoveLastPart(v1::LogEntry* entry) {
  if (entry->has_lease_expire()) return entry->mutable_lease_expire()->mutable_id()->RemoveLast();
  if (!entry->has_zookeeper()) return entry->mutable_puts()->RemoveLast();
  v1::ZooKeeperEntry& znodes = *entry->mutable_zookeeper();
  if (znodes.has_reap()) return znodes.mutable_reap()->mutable_path()->RemoveLast();
  znodes.mutable_writes()->mutable_write()->RemoveLast();
}

class Replayer {
 public:
  Replayer(storage::FileSystem& fs, const std::string& root, storage::OpenedStore store,
           const Moment& moment, RecordedHash recorded_hash)
      : fs_(fs),
        root_(root),
        machine_(std::move(store), Origin{UINT64_MAX, UINT64_MAX}),
        moment_(moment),
        hash_(recorded_hash == RecordedHash::kCompare ? moment.chain.hash : std::nullopt),
        index_(machine_.applied().value()) {}

  absl::Status Run(const Backup::Progress& progress) {
    absl::Status status = machine_.Load();
    if (status.ok()) status = CompareIfHashed();
    const uint64_t first = index_;
    if (status.ok() && !done()) {
      const auto visit = [&](const v1::ChangeRecord& record) -> absl::StatusOr<bool> {
        if (auto added = AddPage(record.page()); !added.ok()) return added;
        if (progress) progress(index_ - first, moment_.last_index - first);
        return !done();
      };
      status = ReadChanges(fs_, moment_.chain.path + backup_files::kChangesSuffix, visit);
    }
    if (!status.ok()) return status;
    if (!done() || (moment_.revision && *moment_.revision != revision())) {
      return absl::DataLossError(absl::StrCat("the changes of ", moment_.chain.path,
                                              " end early, at revision ", revision()));
    }
    return FlushReplayed(machine_.store());
  }

 private:
  // Copies of the tables that Applier changes, for entries that are only tried.
  struct TrialTables {
    ClusterFacts facts;
    AccessTable access;
  };

  bool done() const { return reached_revision_ || index_ >= moment_.last_index; }
  int64_t revision() const { return machine_.store().revision(); }
  uint64_t RoomToSpill() const { return fs_.FreeBytes(root_).value_or(0); }

  absl::Status AddPage(const v1::LogPage& page) {
    for (const v1::BackupEntry& entry : page.entries()) {
      if (entry.index() <= index_ || done()) continue;
      if (entry.index() != index_ + 1) return absl::DataLossError("the file changed meanwhile");
      if (auto status = AddEntry(entry); !status.ok()) return status;
    }
    if (auto status = ApplyQueued(); !status.ok()) return status;
    const bool comparable =
        page.revision() != 0 && !reached_revision_ && page.next().last().index() == index_;
    if (!comparable || page.revision() == revision()) return absl::OkStatus();
    return absl::DataLossError(absl::StrCat("entry ", index_, " leads to revision ", revision(),
                                            ", but the cluster had revision ", page.revision()));
  }

  absl::Status AddEntry(const v1::BackupEntry& entry) {
    if (entry.type() > static_cast<uint32_t>(raft::EntryType::kNoop)) return UnknownEntry();
    const auto type = static_cast<raft::EntryType>(entry.type());
    std::string payload = entry.payload();
    if (moment_.revision && type == raft::EntryType::kNormal) {
      const auto fits = FitToRevision(*moment_.revision, &payload);
      if (!fits.ok() || !*fits) return fits.status();
    }
    index_ = entry.index();
    machine_.Enqueue({raft::MakeEntry({raft::Term(entry.term()), raft::Index(index_)}, type,
                                      std::make_shared<const std::string>(std::move(payload)))});
    return CompareIfHashed();
  }

  // Returns whether the entry is to be applied. It is shortened if `target` is among its revisions.
  absl::StatusOr<bool> FitToRevision(int64_t target, std::string* payload) {
    google::protobuf::io::CodedInputStream input(reinterpret_cast<const uint8_t*>(payload->data()),
                                                 static_cast<int>(payload->size()));
    input.SetRecursionLimit(kReplayEntryDepth);
    v1::LogEntry entry;
    if (!entry.ParseFromCodedStream(&input)) return UnknownEntry();
    queued_revisions_ += std::max(CountParts(entry), 1);
    if (revision() + queued_revisions_ <= target) return true;
    if (auto status = ApplyQueued(); !status.ok()) return status;
    auto after = RevisionAfter(entry);
    if (!after.ok()) return after.status();
    queued_revisions_ = *after - revision();
    if (*after <= target) return true;
    reached_revision_ = true;
    while (after.ok() && *after > target) {
      if (CountParts(entry) <= *after - target) return false;
      for (int64_t part = target; part < *after; ++part) RemoveLastPart(&entry);
      after = RevisionAfter(entry);
    }
    if (!after.ok()) return after.status();
    *payload = entry.SerializeAsString();
    return true;
  }

  // Applies `entry` to a batch that is dropped. REQUIRES: nothing is queued.
  absl::StatusOr<int64_t> RevisionAfter(const v1::LogEntry& entry) {
    storage::MvccStore& store = machine_.store();
    RequestTable requests(RequestLimits{});
    absl::Status status = requests.Load(store);
    if (!trial_) {
      trial_.emplace();
      status.Update(trial_->facts.Load(store));
      status.Update(trial_->access.Load(store));
    }
    if (!status.ok()) return status;
    Applier applier(&trial_->facts, &trial_->access, &requests);
    applier.Load(store);
    std::vector<PlainPut> puts;
    for (const auto& put : entry.puts()) puts.push_back({put.key(), put.value(), put.lease()});
    v1::LogEntry copy = entry;
    const auto batch = store.NewBatch();
    batch->HandOver(RoomToSpill());
    const ApplyResult result = puts.empty()
                                   ? applier.Apply(copy, /*want_response=*/false, *batch)
                                   : applier.ApplyPuts(puts, copy, /*want_response=*/false, *batch);
    if (result.fatal) return result.status;
    return batch->revision();
  }

  // As in a member, a large delete needs little memory. Only the other thread is missing.
  absl::StatusOr<AppliedSlice> ApplyNext() {
    if (!machine_.front_is_large()) return machine_.ApplySlice(kReplaySlice);
    machine_.StartLarge(RoomToSpill())();
    if (const auto ingest = machine_.ContinueLarge()) ingest();
    return machine_.FinishLarge();
  }

  absl::Status ApplyQueued() {
    queued_revisions_ = 0;
    while (machine_.has_work()) {
      const auto slice = ApplyNext();
      if (!slice.ok()) return slice.status();
      if (slice->facts_changed || slice->access_changed) trial_.reset();
      if (machine_.store().unflushed_bytes() < kReplayFlushBytes) continue;
      if (auto status = FlushReplayed(machine_.store()); !status.ok()) return status;
    }
    return absl::OkStatus();
  }

  absl::Status CompareIfHashed() {
    if (!hash_ || hash_->index() != index_) return absl::OkStatus();
    if (auto status = ApplyQueued(); !status.ok()) return status;
    const auto found = HashState(machine_.store().View());
    return found.ok() ? CompareHashes(*hash_, *found) : found.status();
  }

  storage::FileSystem& fs_;
  const std::string& root_;
  Machine machine_;
  const Moment& moment_;
  const std::optional<v1::StateHash> hash_;
  uint64_t index_;                // of the last entry that is applied or queued
  int64_t queued_revisions_ = 0;  // the queued entries make at most so many
  bool reached_revision_ = false;
  std::optional<TrialTables> trial_;
};

class BackupAtMoment final : public Backup {
 public:
  BackupAtMoment(storage::FileSystem& fs, std::unique_ptr<Backup> full, Moment moment,
                 RecordedHash recorded_hash)
      : fs_(fs),
        full_(std::move(full)),
        moment_(std::move(moment)),
        recorded_hash_(recorded_hash) {}

  // Members that are restored to different moments get different cluster ids. The length of the
  // change file does not matter for a revision that later ones follow.
  std::string mark() const override {
    const bool inner = moment_.revision && *moment_.revision < moment_.chain.last_revision();
    return inner ? absl::StrCat(full_->mark(), " revision ", *moment_.revision)
                 : absl::StrCat(full_->mark(), " entry ", moment_.last_index);
  }
  absl::Status Verify(const Progress& progress) const override { return full_->Verify(progress); }
  absl::Status Unpack(const std::string& root, const storage::MvccOptions& options,
                      const Progress& progress) const override {
    if (auto status = full_->Unpack(root, options, progress); !status.ok()) return status;
    auto opened = storage::OpenCurrent(&fs_, root, options);
    if (!opened.ok()) return opened.status();
    return Replayer(fs_, root, *std::move(opened), moment_, recorded_hash_).Run(progress);
  }

 private:
  storage::FileSystem& fs_;
  const std::unique_ptr<Backup> full_;
  const Moment moment_;
  const RecordedHash recorded_hash_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Backup>> OpenMoment(storage::FileSystem& fs, Moment moment,
                                                   RecordedHash recorded_hash) {
  auto full = Backup::Open(fs, moment.chain.path);
  if (!full.ok() || moment.chain.is_etcd_file) return full;
  return std::make_unique<BackupAtMoment>(fs, *std::move(full), std::move(moment), recorded_hash);
}

}  // namespace keelson::server
