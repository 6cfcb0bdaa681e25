#include "server/etcd/etcd_loader.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "proto/etcd/auth.pb.h"
#include "proto/etcd/kv.pb.h"
#include "proto/etcd/lease.pb.h"
#include "server/access/access_table.h"
#include "server/etcd/content_digest.h"

namespace keelson::server {
namespace {

template <typename Message>
absl::Status Parse(std::string_view bytes, Message* message) {
  if (message->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return absl::OkStatus();
  }
  return absl::DataLossError(
      absl::StrCat("the backup is damaged: it has an invalid ", message->GetTypeName()));
}

absl::Status DoesNotFit(const mvccpb::KeyValue& pair) {
  return absl::DataLossError(absl::StrCat("the backup is damaged: version ", pair.version(),
                                          " of a key at revision ", pair.mod_revision(),
                                          " does not fit those before it"));
}

// No request gives a first version that is newer than its key, but the import from ZooKeeper does.
// The revision of an import has no history to replay.
bool IsImported(const mvccpb::KeyValue& pair) {
  return pair.version() == 1 && pair.create_revision() < pair.mod_revision();
}

}  // namespace

absl::Status EtcdLoader::Run() {
  const auto has_extras = HasCurrentExtras();
  if (!has_extras.ok()) return has_extras.status();
  has_extras_ = *has_extras;
  if (auto status = ReadCompaction(); !status.ok()) return status;
  batch_ = store_.NewBatch();
  // GoTo compacts only the revisions that it skips, and a store begins at revision 1.
  if (compacted_ == 0 || compacted_ == 1) {
    if (auto status = batch_->SetCompactRevision(compacted_); !status.ok()) return status;
  }
  absl::Status status = database_.ForEach(
      etcd::kPairs,
      [this](std::string_view key, std::string_view value) { return TakeVersion(key, value); });
  if (status.ok()) status = ReplayCompactedRevision();
  if (!status.ok()) return status;
  GoTo(std::max(newest_, compacted_) + 1);
  status = LoadLeases();
  if (status.ok()) status = *has_extras ? LoadExtras() : LoadAccess();
  if (!status.ok()) return status;
  return Commit();
}

// A compaction that etcd had begun holds for its readers, also if it was not done.
absl::Status EtcdLoader::ReadCompaction() {
  for (const char* name : {etcd::kFinishedCompaction, etcd::kScheduledCompaction}) {
    const auto value = database_.Get(etcd::kMeta, name);
    if (!value.ok()) return value.status();
    if (!value->has_value()) continue;
    const auto revision = etcd::ReadRevisionKey(**value);
    if (revision) compacted_ = std::max(compacted_, revision->revision.main);
  }
  return absl::OkStatus();
}

absl::Status EtcdLoader::TakeVersion(std::string_view key, std::string_view value) {
  const auto at = etcd::ReadRevisionKey(key);
  if (!at) return absl::DataLossError("the backup is damaged: a version has no revision");
  done_ += key.size() + value.size();
  gathered_ += key.size() + value.size();
  newest_ = at->revision.main;
  mvccpb::KeyValue pair;
  if (auto status = Parse(value, &pair); !status.ok()) return status;
  // A restore that raised the revision has left one without a key.
  if (pair.key().empty()) return absl::OkStatus();
  if (newest_ == compacted_ && compacted_ > 1) {
    at_compaction_.emplace_back(*at, std::move(pair));
    return absl::OkStatus();
  }
  if (auto status = ReplayCompactedRevision(); !status.ok()) return status;
  const bool is_old = newest_ <= compacted_;
  if (open_ != newest_) {
    if (!is_old) GoTo(newest_);
    if (auto status = CommitIfLarge(); !status.ok()) return status;
    if (!is_old) {
      if (auto status = BeginRevision(newest_); !status.ok()) return status;
      open_ = newest_;
    }
  }
  return is_old ? TakeOld(*at, pair) : TakeChange(*at, pair);
}

absl::Status EtcdLoader::TakeOld(const etcd::RevisionKey& at, const mvccpb::KeyValue& pair) {
  if (at.deleted) return batch_->TakeOver(at.revision, pair.key(), nullptr);
  const storage::KeyValue known{.key = pair.key(),
                                .value = pair.value(),
                                .create_revision = pair.create_revision(),
                                .mod_revision = pair.mod_revision(),
                                .version = pair.version(),
                                .lease = pair.lease()};
  return batch_->TakeOver(at.revision, pair.key(), &known);
}

// A watcher may start at the compaction revision, so its changes are made as a request.
absl::Status EtcdLoader::ReplayCompactedRevision() {
  if (at_compaction_.empty()) return absl::OkStatus();
  const auto changes = std::exchange(at_compaction_, {});
  if (std::any_of(changes.begin(), changes.end(),
                  [](const auto& change) { return IsImported(change.second); })) {
    for (const auto& [at, pair] : changes) KEELSON_TRY(TakeOld(at, pair));
    return absl::OkStatus();
  }
  // In reverse, so that the first change of a key decides what precedes the request.
  for (auto change = changes.rbegin(); change != changes.rend(); ++change) {
    if (auto status = PrepareReplay(change->first, change->second); !status.ok()) return status;
  }
  if (const int64_t missing = compacted_ - 1 - batch_->revision(); missing > 0) {
    batch_->SkipRevisions(missing);
  }
  if (auto status = BeginRevision(compacted_); !status.ok()) return status;
  for (const auto& [at, pair] : changes) {
    if (auto status = TakeChange(at, pair); !status.ok()) return status;
  }
  batch_->EndRequest();
  return batch_->SetCompactRevision(compacted_);
}

// The compaction has removed the version that the change replaced. A placeholder, which no reader
// can see, lets the store arrive at the same version number and creation revision.
absl::Status EtcdLoader::PrepareReplay(const etcd::RevisionKey& at, const mvccpb::KeyValue& pair) {
  const storage::Revision before{compacted_ - 1, 0};
  if (!at.deleted && pair.version() == 1) {
    const auto existing = batch_->Get(pair.key());
    if (!existing.ok() || *existing == nullptr) return existing.status();
    return batch_->TakeOver(before, pair.key(), nullptr);
  }
  const storage::KeyValue placeholder{
      .key = pair.key(),
      .value = "",
      .create_revision = at.deleted ? before.main : pair.create_revision(),
      .mod_revision = before.main,
      .version = at.deleted ? 1 : pair.version() - 1};
  return batch_->TakeOver(before, pair.key(), &placeholder);
}

absl::Status EtcdLoader::TakeChange(const etcd::RevisionKey& at, const mvccpb::KeyValue& pair) {
  if (at.deleted) {
    const auto removed = batch_->Delete(pair.key());
    if (!removed.ok()) return removed.status();
    return *removed != nullptr ? absl::OkStatus() : DoesNotFit(pair);
  }
  const auto put = batch_->Put(pair.key(), pair.value(), pair.lease());
  if (!put.ok()) return put.status();
  const storage::KeyValueRef& now = *put->now;
  const bool fits = now.mod_revision == pair.mod_revision() &&
                    now.create_revision == pair.create_revision() && now.version == pair.version();
  return fits ? absl::OkStatus() : DoesNotFit(pair);
}

void EtcdLoader::GoTo(int64_t main) {
  if (std::exchange(open_, 0) != 0) batch_->EndRequest();
  const int64_t first = std::max<int64_t>(compacted_, 1);
  const int64_t missing = std::max(main - 1, first) - batch_->revision();
  if (missing > 0) batch_->SkipRevisions(missing);
}

absl::Status EtcdLoader::BeginRevision(int64_t revision) {
  batch_->BeginRequest();
  if (!has_extras_) return absl::OkStatus();
  const auto record =
      database_.Get(etcd::kExtraStamps, etcd::BigEndian(static_cast<uint64_t>(revision)));
  if (!record.ok()) return record.status();
  storage::Stamp stamp;
  if (record->has_value()) {
    const std::string_view bytes = **record;
    stamp.time_ms = static_cast<int64_t>(etcd::ReadBigEndian(bytes.substr(0, sizeof(uint64_t))));
    if (stamp.time_ms <= 0) return absl::DataLossError("the backup is damaged: a time is invalid");
    stamp.author = bytes.substr(sizeof(uint64_t));
  }
  batch_->SetStamp(std::move(stamp));
  return absl::OkStatus();
}

absl::Status EtcdLoader::LoadLeases() {
  return database_.ForEach(etcd::kLeases, [this](std::string_view, std::string_view value) {
    leasepb::Lease lease;
    if (auto status = Parse(value, &lease); !status.ok()) return status;
    const int64_t left = lease.remainingttl();
    batch_->PutLease(lease.id(),
                     left > 0 ? absl::StrCat(lease.ttl(), " ", left) : absl::StrCat(lease.ttl()));
    return absl::OkStatus();
  });
}

absl::Status EtcdLoader::LoadAccess() {
  std::vector<authpb::User> users;
  std::vector<authpb::Role> roles;
  absl::Status status =
      database_.ForEach(etcd::kUsers, [&users](std::string_view, std::string_view value) {
        return Parse(value, &users.emplace_back());
      });
  if (status.ok()) {
    status = database_.ForEach(etcd::kRoles, [&roles](std::string_view, std::string_view value) {
      return Parse(value, &roles.emplace_back());
    });
  }
  if (!status.ok()) return status;
  const auto enabled = database_.Get(etcd::kAuth, etcd::kAuthEnabled);
  if (!enabled.ok()) return enabled.status();
  const auto revision = database_.Get(etcd::kAuth, etcd::kAuthRevision);
  if (!revision.ok()) return revision.status();
  if (users.empty() && roles.empty()) return absl::OkStatus();
  const bool is_on = enabled->has_value() && **enabled == "\x01";
  AccessTable().TakeOver(is_on, etcd::ReadBigEndian(revision->value_or("")), users, roles, *batch_);
  return absl::OkStatus();
}

// Returns 0 if the record is missing.
absl::StatusOr<uint64_t> EtcdLoader::ExtraNumber(const char* name) const {
  const auto value = database_.Get(etcd::kExtras, name);
  if (!value.ok()) return value.status();
  return etcd::ReadBigEndian(value->value_or(""));
}

absl::StatusOr<bool> EtcdLoader::HasCurrentExtras() const {
  const auto stored = database_.Get(etcd::kExtras, etcd::kExtrasDigest);
  if (!stored.ok()) return stored.status();
  if (!stored->has_value()) return false;
  etcd::ContentDigest digest;
  for (const char* bucket : etcd::kContentBuckets) {
    absl::Status status =
        database_.ForEach(bucket, [&](std::string_view key, std::string_view value) {
          digest.Add(bucket, key, value);
          return absl::OkStatus();
        });
    if (!status.ok()) return status;
  }
  if (digest.Finish() != **stored) return false;
  const auto format = ExtraNumber(etcd::kExtrasFormat);
  if (!format.ok()) return format.status();
  if (*format == etcd::kExtrasVersion) return true;
  return absl::FailedPreconditionError(absl::StrCat(
      "the backup has Keelson's records in format ", *format, ", and this program reads ",
      etcd::kExtrasVersion, "; restore it with a newer kvd"));
}

absl::Status EtcdLoader::LoadExtras() {
  const auto term = ExtraNumber(etcd::kExtrasTerm);
  if (!term.ok()) return term.status();
  const auto index = ExtraNumber(etcd::kExtrasIndex);
  if (!index.ok()) return index.status();
  if (*index > 0) applied_ = {raft::Term(*term), raft::Index(*index)};
  return database_.ForEach(etcd::kExtraRecords, [this](std::string_view, std::string_view record) {
    constexpr size_t kLengthBytes = sizeof(uint64_t);
    const uint64_t name_bytes = etcd::ReadBigEndian(record.substr(0, kLengthBytes));
    if (record.size() < kLengthBytes || name_bytes > record.size() - kLengthBytes) {
      return absl::DataLossError("the backup is damaged: one of Keelson's records is too short");
    }
    record.remove_prefix(kLengthBytes);
    batch_->PutMeta(record.substr(0, name_bytes), record.substr(name_bytes));
    gathered_ += record.size();
    return CommitIfLarge();
  });
}

absl::Status EtcdLoader::CommitIfLarge() {
  constexpr uint64_t kAtOnce = 4 << 20;
  if (gathered_ <= kAtOnce) return absl::OkStatus();
  if (auto status = Commit(); !status.ok()) return status;
  batch_ = store_.NewBatch();
  return absl::OkStatus();
}

absl::Status EtcdLoader::Commit() {
  constexpr uint64_t kFlushAfter = 64 << 20;
  const auto committed = batch_->Commit(applied_);
  batch_ = nullptr;
  gathered_ = 0;
  if (!committed.ok()) return committed.status();
  if (progress_) progress_(std::min(done_, database_.bytes()), database_.bytes());
  if (store_.unflushed_bytes() < kFlushAfter) return absl::OkStatus();
  auto flush = store_.StartFlush();
  if (!flush.ok()) return flush.status();
  return *flush != nullptr ? (*flush)->Run() : absl::OkStatus();
}

}  // namespace keelson::server
