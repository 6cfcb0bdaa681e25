#include "storage/mvcc/batch.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/try.h"
#include "storage/mvcc/mutants.h"
#include "storage/mvcc/view_state.h"

namespace keelson::storage {
namespace {

uint64_t LiveBytes(const Version& pair) {
  return kRecordOverheadBytes + pair.key.size() + ValueBytes(pair);
}

constexpr char kTooMuchWorkText[] = "the request is too large for one step";

}  // namespace

bool IsTooMuchWork(const absl::Status& status) {
  return absl::IsAborted(status) && status.message() == kTooMuchWorkText;
}

Batch::Batch(StoreCore* core)
    : core_(core),
      buffer_(core->buffer.get()),
      first_pending_(buffer_->active().changes.size()),
      reader_(core->reader()),
      base_revision_(core->state.revision),
      state_(core->state) {
  KEELSON_CHECK(!core->batch_open, "one batch at a time");
  core->batch_open = true;
}

Batch::~Batch() {
  core_->batch_open = false;
  // What was written but not published is there for good: the store must not show it any more.
  if (stage_ != Stage::kOpen) return;
  core_->handed_over = false;
  buffer_->TakeBack(first_pending_);
}

void Batch::HandOver(uint64_t disk_room) {
  KEELSON_CHECK(work_ == 0 && !request_open_, "a batch changes hands before its first request");
  if (core_->view == nullptr) core_->view = std::make_shared<ViewState>(*core_);
  core_->handed_over = may_omit_changes_ = true;
  const MvccOptions& options = core_->db->options();
  if (!options.metadata_in_memory && disk_room > options.spill_bytes) spill_room_ = disk_room;
}

void Batch::KeepInMemory() {
  KEELSON_CHECK(spill_ == nullptr, "nothing has spilled yet");
  spill_room_ = 0;
  may_omit_changes_ = false;
}

absl::Status Batch::Charge(uint64_t units) {
  work_ += units;
  if (work_ <= limit_) return absl::OkStatus();
  return absl::AbortedError(kTooMuchWorkText);
}

void Batch::BeginRequest() {
  KEELSON_CHECK(!request_open_, "requests do not nest");
  request_open_ = true;
  sub_ = 0;
  state_before_request_ = state_;
}

void Batch::KeepRequest() {
  request_open_ = false;
  sub_ = 0;
  leases_.Keep();
  attachments_.Keep();
  meta_.Keep();
}

int64_t Batch::EndRequest() {
  KEELSON_CHECK(request_open_, "a request ends once");
  state_.timeline.Advance(stamp_.time_ms, state_.revision + 1, sub_ > 0);
  state_.revision = revision();
  KeepRequest();
  return state_.revision;
}

void Batch::AbortRequest() {
  KEELSON_CHECK(request_open_, "a request ends once");
  if (static_cast<size_t>(sub_) > pending_count()) {
    AbortSpilled();
  } else if (sub_ > 0) {
    buffer_->TakeBack(buffer_->active().changes.size() - sub_);
    if (ordered_.changes > pending_count()) ordered_ = {};
  }
  leases_.RollBack();
  attachments_.RollBack();
  meta_.RollBack();
  state_ = state_before_request_;
  KeepRequest();
}

absl::StatusOr<VersionPtr> Batch::Load(std::string_view key, RecordReader::Cache cache) {
  KEELSON_TRY(Charge(1));
  if (spill_ != nullptr) {
    KEELSON_TRY_VALUE(spilled, spill_->reader().ReadLatest(key));
    if (spilled != nullptr) return spilled;
  }
  if (auto buffered = core_->buffer->Find(key, kNewest, /*counts_as_use=*/true))
    return *std::move(buffered);
  KEELSON_TRY(Charge(kColdReadWork - 1));
  KEELSON_TRY_VALUE(version, RecordReader(core_->buffer.get()).ReadLatest(key, cache));
  if (version == nullptr) return version;
  ++result_.cold_reads;
  work_ += BytesWork(version->value.size());
  return Complete(std::move(version));
}

absl::StatusOr<VersionPtr> Batch::Complete(VersionPtr version) {
  if (version == nullptr || !version->lacks_value()) return version;
  KEELSON_TRY_VALUE(whole, reader_.Complete(std::move(version)));
  work_ += kColdReadWork + BytesWork(whole->value.size());
  return whole;
}

// The key is stored once more with the value, and in samples. A spill has no place for values.
bool Batch::GoesApart(const KeyValueRef& pair) const {
  constexpr size_t kMaxKeyBytes = 512;
  return state_.keeps_values_apart && pair.value.size() >= core_->db->options().large_value_bytes &&
         pair.key.size() <= kMaxKeyBytes && spill_room_ == 0;
}

// Even a tombstone that is compacted counts as replaced: an older view finds its pair behind it.
void Batch::Install(VersionPtr now, VersionPtr replaced) {
  KEELSON_CHECK(request_open_, "changes belong to a request");
  NoteSizeAndLease(*now, replaced);
  const bool is_new = !IsLive(replaced);
  BufferedChange change{std::move(now), std::move(replaced), state_.undo_bytes};
  state_.undo_bytes +=
      is_new ? kRecordOverheadBytes + change.now->key.size() : LiveBytes(*change.replaced);
  if (sub_ == 0 && stamp_.time_ms != 0) change.time_ms = time_ms();
  if (change.time_ms != 0 && !stamp_.author.empty()) {
    if (author_ == nullptr || *author_ != stamp_.author)
      author_ = std::make_shared<std::string>(stamp_.author);
    change.author = author_;
  }
  buffer_->Add(std::move(change), is_new || spill_ != nullptr);
  ++sub_;
  work_ += kChangeWork;
}

void Batch::NoteSizeAndLease(const Version& now, const VersionPtr& replaced) {
  if (IsLive(replaced)) state_.live_bytes -= LiveBytes(*replaced);
  if (!now.deleted()) state_.live_bytes += LiveBytes(now);
  const int64_t former = replaced != nullptr ? replaced->lease : 0;
  if (former == now.lease) return;
  if (former != 0) attachments_.Set(LeaseAttachmentKey(former, now.key), std::nullopt);
  if (now.lease != 0) attachments_.Set(LeaseAttachmentKey(now.lease, now.key), std::string());
}

absl::StatusOr<PutResult> Batch::Put(std::string_view key, std::string_view value, int64_t lease,
                                     const KeyValueRef* original) {
  KEELSON_CHECK(!key.empty(), "a key is not empty");
  KEELSON_TRY_VALUE(replaced, Load(key, RecordReader::Cache::kLeave));
  if (kMutantFlushLosesByte && core_->unflushed_commits == 0)
    value.remove_suffix(std::min<size_t>(value.size(), 1));
  KeyValueRef pair;
  pair.key = key;
  pair.value = value;
  pair.lease = lease;
  pair.mod_revision = next_change().main;
  pair.create_revision = IsLive(replaced) ? replaced->create_revision : pair.mod_revision;
  pair.version = IsLive(replaced) ? replaced->version + 1 : 1;
  if (original != nullptr) {
    pair.create_revision = original->create_revision;
    pair.version = original->version;
  }
  VersionPtr now =
      MakeVersion(pair, sub_, PushVersion(replaced.get(), next_change(), state_.compact_revision),
                  GoesApart(pair));
  PutResult result{PairOf(replaced), now};
  Install(std::move(now), std::move(replaced));
  return result;
}

// The history names a large value only by its size, so a large delete neither reads nor holds them.
bool Batch::OmitsReplacedValues() const {
  return may_omit_changes_ &&
         state_.undo_bytes - core_->state.undo_bytes >= core_->db->options().spill_bytes;
}

absl::Status Batch::Remove(const VersionPtr& pair) {
  KEELSON_TRY_VALUE(replaced, pair->is_apart() && OmitsReplacedValues()
                                  ? DecodeVersion(pair->stored_record(), pair->key)
                                  : Complete(pair));
  const Revision mod = next_change();
  Install(MakeTombstone(pair->key, mod, PushVersion(pair.get(), mod, state_.compact_revision)),
          std::move(replaced));
  return SpillIfLarge();
}

absl::StatusOr<KeyValuePtr> Batch::Delete(std::string_view key) {
  KEELSON_TRY_VALUE(version, Load(key, RecordReader::Cache::kLeave));
  if (IsLive(version)) KEELSON_TRY(Remove(version));
  return PairOf(std::move(version));
}

absl::Status Batch::SetCompactRevision(int64_t revision) {
  KEELSON_CHECK(revision > state_.compact_revision, "the compaction revision only grows");
  KEELSON_CHECK(sub_ == 0 && revision <= state_.revision, "only the past is compacted");
  KEELSON_CHECK(spill_ == nullptr, "a compaction does not follow a large change in its batch");
  // The first record above it knows the bytes of all records before it. Revision 1 changed nothing.
  const Revision first{std::max<int64_t>(revision + 1, 2), 0};
  uint64_t dropped = state_.undo_bytes;
  if (first.main <= state_.revision) {
    auto bytes = reader_.Get(kUndo, UndoKey(first));
    if (!bytes.ok()) return bytes.status();
    UndoHead head;
    if (!*bytes || !DecodeUndoHead(**bytes, &head)) {
      return reader_.Damaged("the first record above a compaction is missing or damaged");
    }
    dropped = head.bytes_before;
  }
  KEELSON_CHECK(dropped >= state_.dropped_bytes, "what is dropped stays dropped");
  state_.compact_revision = revision;
  state_.dropped_bytes = dropped;
  state_.timeline.Compact(stamp_.time_ms, revision);
  return absl::OkStatus();
}

void Batch::SkipRevisions(int64_t revisions) {
  KEELSON_CHECK(!request_open_ && revisions > 0, "revisions are skipped between requests");
  state_.revision += revisions;
  state_.timeline.first_revision = 0;
  state_.compact_revision = state_.revision;
  state_.dropped_bytes = state_.undo_bytes;
}

absl::Status Batch::TakeOver(Revision at, std::string_view key, const KeyValue* pair) {
  KEELSON_CHECK(!request_open_ && !key.empty(), "a key is taken over between requests");
  KEELSON_CHECK(pending_count() == 0, "keys are taken over before the batch's first change");
  KEELSON_TRY_VALUE(replaced, Load(key, RecordReader::Cache::kLeave));
  KeyValueRef taken = pair != nullptr ? KeyValueRef(*pair) : KeyValueRef();
  taken.key = key;
  taken.mod_revision = at.main;
  VersionPtr version =
      pair != nullptr ? MakeVersion(taken, at.sub, {}) : MakeTombstone(key, at, {});
  NoteSizeAndLease(*version, replaced);
  attachments_.Keep();
  const int more = (pair != nullptr ? 1 : 0) - (IsLive(replaced) ? 1 : 0);
  if (more != 0) taken_over_.emplace_back(key, more);
  buffer_->TakeOver(std::move(version));
  return absl::OkStatus();
}

void Batch::PutLease(int64_t id, std::string_view record) {
  leases_.Set(LeaseRecordKey(id), std::string(record));
}

void Batch::DeleteLease(int64_t id) { leases_.Set(LeaseRecordKey(id), std::nullopt); }

absl::StatusOr<std::optional<std::string>> Batch::GetLease(int64_t id) {
  const std::string key = LeaseRecordKey(id);
  if (const RawOverlay::Value* own = leases_.Find(key)) return *own;
  if (const std::string* recent = core_->recent_leases.Find(key)) return *recent;
  auto record = reader_.Get(kLeases, key);
  if (record.ok()) core_->recent_leases.Note(key, *record);
  return record;
}

void Batch::PutMeta(std::string_view name, std::string_view value) {
  meta_.Set(std::string(kBlobPrefix).append(name), std::string(value));
}

void Batch::DeleteMeta(std::string_view name) {
  meta_.Set(std::string(kBlobPrefix).append(name), std::nullopt);
}

absl::StatusOr<std::optional<std::string>> Batch::GetMeta(std::string_view name) {
  const std::string key = std::string(kBlobPrefix).append(name);
  if (const RawOverlay::Value* own = meta_.Find(key)) return *own;
  return reader_.Get(kMeta, key);
}

}  // namespace keelson::storage
