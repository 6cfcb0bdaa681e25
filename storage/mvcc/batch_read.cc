// The reads of a batch: the committed state and the batch's own changes, merged.
#include <utility>

#include "base/check.h"
#include "base/try.h"
#include "storage/mvcc/batch.h"
#include "storage/mvcc/read_view.h"

namespace keelson::storage {

// The records of a range below the overlay: the committed ones, and over them those that spilled.
class Batch::Stored {
 public:
  // `scan` is at the beginning of `range`. Both outlive it.
  Stored(Batch* batch, LiveScan* scan, Family family, const KeyRange& range)
      : batch_(batch), scan_(scan), range_(range) {
    if (batch->spill_ == nullptr) return;
    spilled_ = batch->spill_->reader().Iterate(family, nullptr, /*bulk=*/true);
    spilled_->Seek(range.begin);
  }

  // The first call moves to the first record.
  absl::Status Next() {
    if (!is_spilled_ || (has_committed_ && scan_->key() == key())) KEELSON_TRY(NextCommitted());
    if (spilled_ == nullptr) return absl::OkStatus();
    if (is_spilled_) spilled_->Next();
    is_spilled_ = spilled_->Valid() && range_.Contains(ToView(spilled_->key())) &&
                  (!has_committed_ || ToView(spilled_->key()) <= scan_->key());
    return batch_->core_->db->CheckRead(spilled_->status(), "range");
  }

  bool valid() const { return is_spilled_ || has_committed_; }
  bool is_spilled() const { return is_spilled_; }
  std::string_view key() const { return is_spilled_ ? ToView(spilled_->key()) : scan_->key(); }
  std::string_view value() const {
    return is_spilled_ ? ToView(spilled_->value()) : scan_->value();
  }

 private:
  absl::Status NextCommitted() {
    for (;;) {
      KEELSON_TRY_VALUE(found, scan_->Step());
      has_committed_ = found == LiveScan::Found::kRecord;
      if (found != LiveScan::Found::kNothing) return absl::OkStatus();
      KEELSON_TRY(batch_->Charge(1));
    }
  }

  Batch* const batch_;
  LiveScan* const scan_;
  const KeyRange& range_;
  std::unique_ptr<rocksdb::Iterator> spilled_;
  bool has_committed_ = false;
  bool is_spilled_ = false;
};

absl::Status Batch::CheckRevision(int64_t at) const {
  if (at <= 0) return absl::OkStatus();
  if (at > revision()) return FutureRevisionError();
  if (at < state_.compact_revision) return CompactedError();
  return absl::OkStatus();
}

absl::StatusOr<KeyValuePtr> Batch::Get(std::string_view key, int64_t at) {
  absl::Status status = CheckRevision(at);
  if (!status.ok()) return status;
  absl::StatusOr<VersionPtr> version = Current(key);
  if (version.ok() && at > 0) {
    version = FindVersion(*this, key, *std::move(version), {at, INT64_MAX});
  }
  if (!version.ok()) return version.status();
  return *version == nullptr ? nullptr : (*version)->kv;
}

absl::StatusOr<VersionPtr> Batch::VersionAt(const Stored& latest) {
  if (const VersionPtr* held = latest.is_spilled() ? nullptr : reader_.FindHeld(latest.key())) {
    work_ += BytesWork((*held)->kv->value.size());
    return *held;
  }
  auto version = std::make_shared<Version>();
  if (!DecodeVersion(latest.value(), latest.key(), version.get())) {
    return reader_.Damaged("a record in latest is damaged");
  }
  work_ += BytesWork(latest.value().size());
  return version;
}

template <typename Visit>
absl::Status Batch::Walk(const KeyRange& range, int64_t at, Visit visit) {
  if (range.empty()) return absl::OkStatus();
  if (range.single()) {  // An iterator would use neither the cache nor the bloom filters.
    const absl::StatusOr<VersionPtr> version = Current(range.begin);
    if (!version.ok() || *version == nullptr) return version.status();
    const KeyValuePtr& pair = (*version)->kv;
    KEELSON_TRY(Charge(1));
    if (pair != nullptr) work_ += BytesWork(pair->value.size());
    return visit(range.begin, *version).status();
  }
  LiveScan::Source source{core_->db.get(), nullptr, kLatest, base_revision_};
  if (at > 0 && at < base_revision_) {
    source.revision = at;
  } else {
    source.counts = [this] { return core_->counts.Publish().get(); };  // The index keeps the table.
  }
  LiveScan scan(std::move(source), range);
  Stored stored(this, &scan, kLatest, range);
  KEELSON_TRY(stored.Next());
  const KeyOverlay::Ordered& ordered = overlay_.in_order_of_keys();
  auto own = ordered.lower_bound(range.begin);
  const auto own_valid = [&] { return own != ordered.end() && range.Contains(own->first); };
  while (stored.valid() || own_valid()) {
    KEELSON_TRY(Charge(1));
    const int order = !own_valid() ? 1 : !stored.valid() ? -1 : own->first.compare(stored.key());
    KEELSON_TRY_VALUE(version, order <= 0 ? own->second->version : VersionAt(stored));
    if (VersionPtr counts = IfItCounts(std::move(version))) {
      KEELSON_TRY_VALUE(more, visit(order <= 0 ? own->first : stored.key(), std::move(counts)));
      if (!more) break;
    }
    if (order <= 0) ++own;
    if (order >= 0) KEELSON_TRY(stored.Next());
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<KeyValuePtr>> Batch::Range(const KeyRange& range, int64_t at,
                                                      uint64_t limit) {
  absl::Status status = CheckRevision(at);
  if (!status.ok()) return status;
  std::vector<KeyValuePtr> result;
  status = Walk(range, at, [&](std::string_view key, VersionPtr version) -> absl::StatusOr<bool> {
    if (at > 0) {
      absl::StatusOr<VersionPtr> old = FindVersion(*this, key, std::move(version), {at, INT64_MAX});
      if (!old.ok()) return old.status();
      version = *std::move(old);
    }
    if (version != nullptr && !version->deleted()) result.push_back(version->kv);
    return limit == 0 || result.size() < limit;
  });
  if (!status.ok()) return status;
  return result;
}

// Reads page by page, because `visit` may change the overlay or make it spill.
absl::Status Batch::ForEachVersion(KeyRange range,
                                   absl::FunctionRef<absl::Status(const VersionPtr&)> visit) {
  constexpr uint64_t kVersionBytes = 256;
  const uint64_t page_bytes = core_->db->options().spill_bytes / 8;
  for (;;) {
    std::vector<VersionPtr> page;
    uint64_t bytes = 0;
    KEELSON_TRY(
        Walk(range, 0, [&](std::string_view key, VersionPtr version) -> absl::StatusOr<bool> {
          if (version->deleted()) return true;
          bytes += kVersionBytes + key.size() + version->kv->value.size();
          page.push_back(std::move(version));
          return bytes <= page_bytes;
        }));
    for (const VersionPtr& version : page) KEELSON_TRY(visit(version));
    if (bytes <= page_bytes) return absl::OkStatus();
    range.begin = page.back()->kv->key + '\0';
  }
}

absl::StatusOr<int64_t> Batch::DeleteRange(const KeyRange& range,
                                           const std::function<void(const KeyValue&)>& removed) {
  int64_t count = 0;
  KEELSON_TRY(ForEachVersion(range, [&](const VersionPtr& version) -> absl::Status {
    const std::string& key = version->kv->key;
    if (overlay_.Find(key) == nullptr) overlay_.Add(key, version);
    KEELSON_TRY_VALUE(pair, Delete(key));
    KEELSON_CHECK(pair != nullptr, "what the range found exists");
    if (removed) removed(*pair);
    ++count;
    return absl::OkStatus();
  }));
  return count;
}

absl::StatusOr<int64_t> Batch::Count(const KeyRange& range, int64_t at) {
  if (at > 0 || spill_ != nullptr) {
    KEELSON_TRY(CheckRevision(at));
    const Revision bound{at > 0 ? at : revision(), INT64_MAX};
    int64_t count = 0;
    KEELSON_TRY(
        Walk(range, at, [&](std::string_view key, VersionPtr newest) -> absl::StatusOr<bool> {
          KEELSON_TRY_VALUE(version, FindVersion(*this, key, std::move(newest), bound));
          if (version != nullptr && !version->deleted()) ++count;
          return true;
        }));
    return count;
  }
  absl::Status status = Charge(kCountWork + pending_.size() / 8);
  if (!status.ok()) return status;
  absl::StatusOr<int64_t> count =
      CountKeys(*core_->db, {}, *core_->counts.Publish(), base_revision_, range);
  if (!count.ok()) return count;
  for (const PendingChange& pending : pending_) {
    const Change& change = pending.change;
    if (!range.Contains(change.now->key)) continue;
    *count += (change.deleted ? 0 : 1) - (change.prev != nullptr ? 1 : 0);
  }
  KEELSON_CHECK(*count >= 0, "a count is not negative");
  return count;
}

absl::StatusOr<std::vector<std::string>> Batch::LeaseKeys(int64_t id, std::string_view from,
                                                          size_t limit) {
  const KeyRange range = AttachmentsOf(id, from);
  if (lease_keys_ == nullptr) {
    const LiveScan::Source source{core_->db.get(), nullptr, kLeaseKeys, base_revision_};
    lease_keys_ = std::make_unique<LiveScan>(source, range);
  } else {
    lease_keys_->Restart(range);
  }
  Stored stored(this, lease_keys_.get(), kLeaseKeys, range);
  KEELSON_TRY(stored.Next());
  auto own = attachments_.map().lower_bound(range.begin);
  const auto own_valid = [&] {
    return own != attachments_.map().end() && range.Contains(own->first);
  };
  std::vector<std::string> keys;
  while (stored.valid() || own_valid()) {
    KEELSON_TRY(Charge(1));
    const int order = !own_valid() ? 1 : !stored.valid() ? -1 : own->first.compare(stored.key());
    if (order <= 0) {
      if (own->second) keys.push_back(own->first.substr(sizeof(id)));
      ++own;
    } else if (!stored.is_spilled() || Spill::Decode(kLeaseKeys, stored.value())) {
      keys.emplace_back(stored.key().substr(sizeof(id)));
    }
    if (limit != 0 && keys.size() == limit) break;
    if (order >= 0) KEELSON_TRY(stored.Next());
  }
  return keys;
}

}  // namespace keelson::storage
