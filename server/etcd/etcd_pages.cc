#include "server/etcd/etcd_pages.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/bolt_format.h"
#include "proto/etcd/lease.pb.h"
#include "proto/keelson/access.pb.h"
#include "server/access/record_names.h"
#include "server/apply/applier.h"
#include "storage/mvcc/meta_record.h"

namespace keelson::server {
namespace {

using storage::RecordKind;

absl::Status CheckNameFits(const char* what, std::string_view name) {
  if (name.size() <= bolt::kMaxKeyBytes) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("keelson: the name of a ", what, " has ", name.size(),
                   " bytes, and etcd's file holds at most ", bolt::kMaxKeyBytes, "; delete the ",
                   what, ", or use `kvctl snapshot save`"));
}

}  // namespace

EtcdPages::EtcdPages(storage::ReadViewPtr view, Purpose purpose, uint64_t sort_memory)
    : view_(std::move(view)), purpose_(purpose), sort_memory_(sort_memory) {
  if (purpose == Purpose::kWrite) digest_.emplace();
}

absl::StatusOr<std::string> EtcdPages::Next() {
  struct Step {
    const char* bucket;
    Done (EtcdPages::*run)();
  };
  static constexpr Step kSteps[] = {{etcd::kPairs, &EtcdPages::ReadFirstChanges},
                                    {etcd::kPairs, &EtcdPages::WriteOldest},
                                    {etcd::kPairs, &EtcdPages::WriteHistory},
                                    {etcd::kLeases, &EtcdPages::WriteLeases},
                                    {etcd::kAuth, &EtcdPages::WriteAuthState},
                                    {etcd::kUsers, &EtcdPages::WriteUsers},
                                    {etcd::kRoles, &EtcdPages::WriteRoles},
                                    {etcd::kMeta, &EtcdPages::WriteMeta},
                                    {etcd::kExtraRecords, &EtcdPages::WriteMetaRecords},
                                    {etcd::kExtraStamps, &EtcdPages::WriteStamps},
                                    {etcd::kExtras, &EtcdPages::WriteLast}};
  const Step& step = kSteps[step_];
  if (bucket_ != step.bucket) Begin(step.bucket);
  const Done done = (this->*step.run)();
  if (!done.ok()) return done.status();
  if (*done) {
    ++step_;
    next_record_.clear();
  }
  return out_.TakePages();
}

void EtcdPages::Begin(std::string_view bucket) {
  bucket_ = bucket;
  out_.Begin(bucket_);
}

void EtcdPages::Add(std::string_view key, std::string_view value) {
  if (digest_) digest_->Add(bucket_, key, value);
  out_.Add(key, value);
}

void EtcdPages::AddVersion(const etcd::RevisionKey& at, std::string_view record) {
  newest_ = at.revision;
  ++versions_;
  Add(etcd::ToKey(at), record);
}

// A watcher may start at the compaction revision, so its changes belong to the history. A store
// whose revision was raised or that was restored from a backup may lack them.
EtcdPages::Done EtcdPages::ReadFirstChanges() {
  const int64_t compacted = view_->compact_revision();
  if (history_ == nullptr) {
    auto history = view_->History(std::max<int64_t>(compacted, 1));
    if (!history.ok()) return history.status();
    history_ = *std::move(history);
  }
  if (auto status = history_->Next({}, &changes_); !status.ok()) return status;
  if (changes_.empty() && !history_->done()) return false;
  if (compacted < 1) return true;
  const bool in_history = !changes_.empty() && changes_.front().rev.main == compacted;
  oldest_ = std::make_unique<OldestVersions>(view_, compacted - (in_history ? 1 : 0), sort_memory_);
  return true;
}

EtcdPages::Done EtcdPages::WriteOldest() {
  if (oldest_ == nullptr) return true;
  std::vector<OldestVersions::Entry> entries;
  if (auto status = oldest_->Next(&entries); !status.ok()) return status;
  for (const OldestVersions::Entry& entry : entries) {
    const etcd::RevisionKey at{
        {entry.revision, entry.revision == newest_.main ? newest_.sub + 1 : 0}};
    if (purpose_ == Purpose::kMeasure) {
      AddVersion(at, std::string(entry.record_bytes, '\0'));
      continue;
    }
    const auto pair = view_->Get(entry.key, view_->compact_revision());
    if (!pair.ok()) return pair.status();
    if (*pair == nullptr) return absl::DataLossError("the store lists a key that it cannot read");
    AddVersion(at, etcd::ToRecord(**pair));
  }
  return oldest_->done();
}

EtcdPages::Done EtcdPages::WriteHistory() {
  constexpr size_t kBytesPerSlice = 512 << 10;
  constexpr size_t kWorkPerChange = 256;
  for (size_t bytes = 0; changes_written_ < changes_.size(); ++changes_written_) {
    if (bytes >= kBytesPerSlice) return false;
    const storage::Change change = std::move(changes_[changes_written_]);
    storage::KeyValueRef pair(*change.now);
    if (change.deleted) pair.mod_revision = 0;  // etcd stores only the key of a deletion
    const std::string record = etcd::ToRecord(pair);
    AddVersion({change.rev, change.deleted}, record);
    bytes += record.size() + kWorkPerChange;
  }
  changes_.clear();
  changes_written_ = 0;
  if (!history_->done()) {
    if (auto status = history_->Next({}, &changes_); !status.ok()) return status;
    return false;
  }
  // etcd's tools take the revision of the last record for that of the store. This record deletes
  // the empty key, which no client can have written.
  if (newest_.main < view_->revision() && view_->revision() > 1) {
    Add(etcd::ToKey({{view_->revision(), 0}, true}), "");
  }
  return true;
}

EtcdPages::Done EtcdPages::Visit(RecordKind kind, std::string_view prefix, RecordVisitor visit) {
  absl::Status visited;
  Done done = view_->VisitRecords(kind, prefix, {}, &next_record_,
                                  [&](std::string_view name, std::string_view value) {
                                    if (visited.ok()) visited = visit(name, value);
                                  });
  if (!visited.ok()) return visited;
  return done;
}

EtcdPages::Done EtcdPages::WriteLeases() {
  return Visit(RecordKind::kLease, "", [this](std::string_view id, std::string_view record) {
    leasepb::Lease lease;
    lease.set_id(static_cast<int64_t>(etcd::ReadBigEndian(id)));
    lease.set_ttl(LeaseRecordTtl(record));
    lease.set_remainingttl(LeaseRecordRemaining(record));
    Add(id, lease.SerializeAsString());
    return absl::OkStatus();
  });
}

EtcdPages::Done EtcdPages::WriteAuthState() {
  v1::AuthState state;
  const Done done = Visit(RecordKind::kMeta, access_records::kState,
                          [&state](std::string_view name, std::string_view value) {
                            const bool readable = name != access_records::kState ||
                                                  state.ParseFromString(std::string(value));
                            return readable ? absl::OkStatus() : storage::UnreadableMeta(name);
                          });
  if (!done.ok()) return done.status();
  Add(etcd::kAuthEnabled, std::string(1, state.enabled() ? '\1' : '\0'));
  Add(etcd::kAuthRevision, etcd::BigEndian(std::max<uint64_t>(state.revision(), 1)));
  return true;
}

EtcdPages::Done EtcdPages::WriteUsers() {
  constexpr std::string_view kPrefix = access_records::kUserPrefix;
  return Visit(RecordKind::kMeta, kPrefix, [&](std::string_view name, std::string_view value) {
    v1::StoredUser stored;
    if (!stored.ParseFromString(std::string(value))) return storage::UnreadableMeta(name);
    name.remove_prefix(kPrefix.size());
    absl::Status fits = CheckNameFits("user", name);
    if (fits.ok()) Add(name, stored.user().SerializeAsString());
    return fits;
  });
}

EtcdPages::Done EtcdPages::WriteRoles() {
  constexpr std::string_view kPrefix = access_records::kRolePrefix;
  return Visit(RecordKind::kMeta, kPrefix, [&](std::string_view name, std::string_view value) {
    name.remove_prefix(kPrefix.size());
    absl::Status fits = CheckNameFits("role", name);
    if (fits.ok()) Add(name, value);
    return fits;
  });
}

EtcdPages::Done EtcdPages::WriteMeta() {
  Add("consistent_index", etcd::BigEndian(view_->applied().index.value()));
  if (const int64_t compacted = view_->compact_revision(); compacted >= 0) {
    const std::string revision = etcd::ToKey({{compacted, 0}});
    Add(etcd::kFinishedCompaction, revision);
    Add(etcd::kScheduledCompaction, revision);
  }
  Add("term", etcd::BigEndian(view_->applied().term.value()));
  if (digest_) content_digest_ = digest_->Finish();
  digest_.reset();
  return true;
}

// The name is part of the value, because it may be too long for a key of bbolt.
EtcdPages::Done EtcdPages::WriteMetaRecords() {
  return Visit(RecordKind::kMeta, "", [this](std::string_view name, std::string_view value) {
    Add(etcd::BigEndian(meta_records_++), etcd::BigEndian(name.size()).append(name).append(value));
    return absl::OkStatus();
  });
}

EtcdPages::Done EtcdPages::WriteStamps() {
  constexpr int kPerSlice = 256;
  const int64_t first = view_->timeline().first_revision;
  if (first == 0) return true;
  next_stamp_ = std::max({next_stamp_, first, view_->compact_revision()});
  for (int i = 0; i < kPerSlice && next_stamp_ <= view_->revision(); ++i, ++next_stamp_) {
    const auto stamp = view_->StampOf(next_stamp_);
    if (!stamp.ok()) return stamp.status();
    Add(etcd::BigEndian(static_cast<uint64_t>(next_stamp_)),
        etcd::BigEndian(static_cast<uint64_t>(stamp->time_ms)).append(stamp->author));
  }
  return next_stamp_ > view_->revision();
}

EtcdPages::Done EtcdPages::WriteLast() {
  Add(etcd::kExtrasDigest, content_digest_);
  Add(etcd::kExtrasFormat, etcd::BigEndian(etcd::kExtrasVersion));
  Add(etcd::kExtrasIndex, etcd::BigEndian(view_->applied().index.value()));
  Add(etcd::kExtrasTerm, etcd::BigEndian(view_->applied().term.value()));
  // etcd expects these buckets, even if they are empty.
  for (const char* bucket : {"alarm", "cluster", "members", "members_removed"}) Begin(bucket);
  layout_ = out_.Finish();
  return true;
}

}  // namespace keelson::server
