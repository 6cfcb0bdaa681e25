// The reads of a batch: the committed state and the batch's own changes, merged.
#include <utility>

#include "base/check.h"
#include "base/try.h"
#include "storage/mvcc/batch.h"
#include "storage/mvcc/read_view.h"

namespace keelson::storage {

// The records of a range below the pending ones: the committed ones, and over them those that
// spilled.
class Batch::Stored {
 public:
  // `scan` is at the beginning of `range`, and outlives it.
  Stored(Batch* batch, LiveScan* scan, Family family, const KeyRange& range)
      : batch_(batch), scan_(scan) {
    if (batch->spill_ != nullptr) spilled_.emplace(batch->spill_->reader(), family, range);
  }

  // The first call moves to the first record.
  absl::Status Next() {
    if (!is_spilled_ || (has_committed_ && scan_->key() == key())) KEELSON_TRY(NextCommitted());
    if (spilled_ && (is_spilled_ || !spilled_->is_positioned())) {
      KEELSON_TRY_VALUE(has_record, spilled_->Next());
      if (!has_record) spilled_.reset();
    }
    is_spilled_ = spilled_ && (!has_committed_ || spilled_->key() <= scan_->key());
    return absl::OkStatus();
  }

  bool valid() const { return is_spilled_ || has_committed_; }
  bool is_spilled() const { return is_spilled_; }
  std::string_view key() const { return is_spilled_ ? spilled_->key() : scan_->key(); }
  std::string_view value() const { return is_spilled_ ? spilled_->value() : scan_->value(); }
  absl::StatusOr<VersionPtr> version() const {
    return is_spilled_ ? spilled_->version() : scan_->version();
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
  std::optional<MergedScan> spilled_;
  bool has_committed_ = false;
  bool is_spilled_ = false;
};

absl::Status Batch::CheckRevision(int64_t at) const {
  if (at <= 0) return absl::OkStatus();
  if (at > revision()) return FutureRevisionError();
  if (at < state_.compact_revision) return CompactedError();
  return absl::OkStatus();
}

absl::StatusOr<VersionPtr> Batch::GoBack(VersionPtr version, int64_t at) {
  while (at > 0 && version != nullptr && version->mod_revision > at) {
    KEELSON_TRY(Charge(kColdReadWork));
    const Revision step = StepBack(*version, {at, INT64_MAX});
    const RecordReader history = step.main > base_revision_ ? RecordReader(buffer_) : reader_;
    KEELSON_TRY_VALUE(older, history.ReadUndo(step, version->key));
    KEELSON_CHECK(older == nullptr || older->mod() < version->mod(), "the chain leads backwards");
    version = std::move(older);
  }
  return version;
}

absl::StatusOr<KeyValuePtr> Batch::Get(std::string_view key, int64_t at) {
  KEELSON_TRY(CheckRevision(at));
  KEELSON_TRY_VALUE(newest, Load(key, RecordReader::Cache::kFill));
  KEELSON_TRY_VALUE(version, GoBack(std::move(newest), at));
  KEELSON_TRY_VALUE(whole, Complete(std::move(version)));
  return PairOf(std::move(whole));
}

const Batch::Ordered& Batch::OrderPending() {
  for (; ordered_.changes < pending_count(); ++ordered_.changes) {
    const VersionPtr& version = pending(ordered_.changes).now;
    ordered_.newest[version->key] = version;
  }
  return ordered_;
}

template <typename Visit>
absl::Status Batch::Walk(const KeyRange& range, int64_t at, Visit visit) {
  if (range.empty()) return absl::OkStatus();
  const auto show = [&](VersionPtr newest) -> absl::StatusOr<bool> {
    KEELSON_TRY_VALUE(version, GoBack(std::move(newest), at));
    KEELSON_TRY(Charge(1));
    if (!IsLive(version)) return true;
    work_ += BytesWork(version->value.size());
    return visit(std::move(version));
  };
  if (range.single()) {  // An iterator would not use the bloom filters.
    KEELSON_TRY_VALUE(newest, Load(range.begin, RecordReader::Cache::kFill));
    return show(std::move(newest)).status();
  }
  LiveScan::Source source{reader_, kLatest, base_revision_};
  if (at > 0 && at < base_revision_) {
    source.revision = at;
  } else {
    source.counts = [this] { return core_->counts.Publish().get(); };  // The index keeps the table.
  }
  LiveScan scan(std::move(source), range);
  Stored stored(this, &scan, kLatest, range);
  KEELSON_TRY(stored.Next());
  const auto& ordered = OrderPending().newest;
  auto own = ordered.lower_bound(range.begin);
  const auto own_valid = [&] { return own != ordered.end() && range.Contains(own->first); };
  while (stored.valid() || own_valid()) {
    const int order = !own_valid() ? 1 : !stored.valid() ? -1 : own->first.compare(stored.key());
    KEELSON_TRY_VALUE(newest, order <= 0 ? own->second : stored.version());
    KEELSON_TRY_VALUE(more, show(std::move(newest)));
    if (!more) break;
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
  status = Walk(range, at, [&](VersionPtr version) -> absl::StatusOr<bool> {
    KEELSON_TRY_VALUE(pair, Complete(std::move(version)));
    result.push_back(std::move(pair));
    return limit == 0 || result.size() < limit;
  });
  if (!status.ok()) return status;
  return result;
}

// Reads page by page, because `visit` may change keys or make the batch spill.
absl::Status Batch::ForEachVersion(KeyRange range,
                                   absl::FunctionRef<absl::Status(const VersionPtr&)> visit) {
  constexpr uint64_t kVersionBytes = 256;
  const uint64_t page_bytes = core_->db->options().spill_bytes / 8;
  for (;;) {
    std::vector<VersionPtr> page;
    uint64_t bytes = 0;
    KEELSON_TRY(Walk(range, 0, [&](VersionPtr version) {
      bytes += kVersionBytes + version->key.size() + version->value.size();
      page.push_back(std::move(version));
      return bytes <= page_bytes;
    }));
    for (const VersionPtr& version : page) KEELSON_TRY(visit(version));
    if (bytes <= page_bytes) return absl::OkStatus();
    range.begin = std::string(page.back()->key) + '\0';
  }
}

absl::Status Batch::ForEach(const KeyRange& range, ApplyBatch::PairVisitor visit) {
  return ForEachVersion(range, [&](const VersionPtr& version) -> absl::Status {
    KEELSON_TRY(Charge(0));
    KEELSON_TRY_VALUE(pair, Complete(version));
    return visit(*pair);
  });
}

absl::StatusOr<int64_t> Batch::DeleteRange(const KeyRange& range,
                                           const std::function<void(const KeyValueRef&)>& removed) {
  int64_t count = 0;
  const auto remove = [&](const VersionPtr& version) -> absl::Status {
    KEELSON_TRY(Charge(1));
    KEELSON_TRY_VALUE(pair, removed ? Complete(version) : version);
    KEELSON_TRY(Remove(pair));
    if (removed) removed(*pair);
    ++count;
    return absl::OkStatus();
  };
  KEELSON_TRY(ForEachVersion(range, remove));
  return count;
}

absl::StatusOr<int64_t> Batch::Count(const KeyRange& range, int64_t at) {
  if (at > 0 || spill_ != nullptr) {
    KEELSON_TRY(CheckRevision(at));
    int64_t count = 0;
    KEELSON_TRY(Walk(range, at, [&count](const VersionPtr&) {
      ++count;
      return true;
    }));
    return count;
  }
  absl::Status status = Charge(kCountWork + pending_count() / 8);
  if (!status.ok()) return status;
  absl::StatusOr<int64_t> count =
      CountKeys(reader_, *core_->counts.Publish(), base_revision_, range);
  if (!count.ok()) return count;
  for (size_t i = 0; i < pending_count(); ++i) {
    if (range.Contains(pending(i).now->key)) *count += pending(i).key_delta();
  }
  KEELSON_CHECK(*count >= 0, "a count is not negative");
  return count;
}

absl::StatusOr<std::vector<std::string>> Batch::LeaseKeys(int64_t id, std::string_view from,
                                                          size_t limit) {
  const KeyRange range = AttachmentsOf(id, from);
  if (lease_keys_ == nullptr) {
    const LiveScan::Source source{reader_, kLeaseKeys, base_revision_};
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
    } else if (!stored.is_spilled() || Spill::Decode(stored.value())) {
      keys.emplace_back(stored.key().substr(sizeof(id)));
    }
    if (limit != 0 && keys.size() == limit) break;
    if (order >= 0) KEELSON_TRY(stored.Next());
  }
  return keys;
}

}  // namespace keelson::storage
