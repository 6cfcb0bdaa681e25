#include "storage/mvcc/write_buffer.h"

#include <algorithm>
#include <utility>

#include "absl/hash/hash.h"
#include "base/check.h"
#include "storage/mvcc/mutants.h"

namespace keelson::storage {
namespace {

// Views keep the layers of flushed generations in memory, up to this sum. Small ones always stay.
constexpr uint64_t kMaxFlushedLayerBytes = 64 << 20;
constexpr uint64_t kSmallLayerBytes = 1 << 20;

// The cache has a tombstone of this revision for a key without a record.
constexpr Revision kNeverWritten{0, 0};

uint64_t StoredBytes(const Version& version) {
  return version.key.size() + version.record().size();
}

auto FirstChangeFrom(const Generation& generation, Revision revision) {
  return std::partition_point(
      generation.changes.begin(), generation.changes.end(),
      [revision](const BufferedChange& change) { return change.now->mod() < revision; });
}

void AppendNewKeys(const Generation& generation, const KeyRange& range, size_t limit,
                   std::vector<VersionPtr>* out) {
  const auto first = generation.new_keys.lower_bound(range.begin);
  auto last = first;
  for (; limit > 0 && last != generation.new_keys.end(); --limit, ++last)
    FetchVersion(last->get(), 2);
  const auto is_in_range = [&](const VersionPtr& version) { return range.Contains(version->key); };
  out->insert(out->end(), first, std::partition_point(first, last, is_in_range));
}

}  // namespace

UndoHead BufferedChange::head() const {
  return {.change_deleted = now->deleted(),
          .previous_live = IsLive(replaced),
          .bytes_before = bytes_before,
          .key = now->key,
          .time_ms = time_ms,
          .author = author != nullptr ? *author : std::string_view()};
}

WriteBuffer::WriteBuffer(std::shared_ptr<RocksDb> db)
    : db_(std::move(db)),
      table_(db_->options().recent_bytes,
             db_->options().manual_background ? 0 : absl::HashOf(db_.get())),
      active_(std::make_unique<Generation>()) {
  active_->records = std::make_shared<RecordLayer>(RecordLayer::Below{nullptr, db_->Snapshot()});
}

BufferedChange::Origin WriteBuffer::SetNewest(KeyTable::Entry& entry, const VersionPtr& version) {
  std::vector<VersionPtr>& newest = active_->newest;
  const std::optional<uint32_t> place = entry.place();
  active_->newest_bytes += StoredBytes(*version);
  if (place && *place < newest.size() && newest[*place] == entry.version()) {
    active_->newest_bytes -= StoredBytes(*entry.version());
    if (!kMutantOverwriteNotFlushed) newest[*place] = version;
    entry.SetUnflushed(version, *place);
    return BufferedChange::Origin::kActive;
  }
  entry.SetUnflushed(version, static_cast<uint32_t>(newest.size()));
  newest.push_back(version);
  return place ? BufferedChange::Origin::kEarlier : BufferedChange::Origin::kFiles;
}

void WriteBuffer::CountReplacedValue(const BufferedChange& change, int sign) {
  if (change.origin == BufferedChange::Origin::kActive) return;
  if (change.replaced == nullptr || !change.replaced->is_apart()) return;
  const uint64_t bytes = sign * ValueBytes(*change.replaced);
  active_->older_value_bytes += bytes;
  if (change.replaced->lacks_value()) active_->absent_value_bytes += bytes;
}

void WriteBuffer::Add(BufferedChange change, bool is_new) {
  KeyTable::Entry entry(table_, change.now->key);
  if (entry.place()) change.replaced = entry.version();  // The caller may have a copy.
  change.origin = SetNewest(entry, change.now);
  CountReplacedValue(change, 1);
  if (is_new) entry.SetUsed(false);
  if (change.now->is_apart()) active_->may_have_large_values = true;
  const std::lock_guard lock(mutex_);
  const size_t listed = active_->new_keys.size();
  if (is_new) active_->new_keys.insert(active_->new_keys.end(), change.now);
  change.has_listed_key = active_->new_keys.size() > listed;
  const bool is_first = change.has_listed_key && change.origin == BufferedChange::Origin::kFiles;
  const bool is_forgotten =
      kMutantRangeShowsFirstVersion && change.origin == BufferedChange::Origin::kActive;
  if (!is_first && !is_forgotten) changed_.Add(entry.hash());
  active_->changes.push_back(std::move(change));
}

void WriteBuffer::TakeOver(VersionPtr version) {
  KeyTable::Entry entry(table_, version->key);
  SetNewest(entry, version);
  changed_.Add(entry.hash());
  const std::lock_guard lock(mutex_);
  active_->new_keys.insert(std::move(version));
}

void WriteBuffer::TakeBack(size_t changes) {
  using Origin = BufferedChange::Origin;
  while (active_->changes.size() > changes) {
    const BufferedChange& change = active_->changes.back();
    KeyTable::Entry entry(table_, change.now->key);
    const std::lock_guard lock(mutex_);
    if (change.origin == Origin::kActive) {
      SetNewest(entry, change.replaced);
    } else {
      KEELSON_CHECK(active_->newest.back() == change.now, "the last change is taken back first");
      active_->newest_bytes -= StoredBytes(*change.now);
      active_->newest.pop_back();
      change.origin == Origin::kEarlier ? entry.SetUnflushed(change.replaced, 0) : entry.Erase();
    }
    CountReplacedValue(change, -1);
    if (change.has_listed_key) active_->new_keys.erase(change.now);
    active_->changes.pop_back();
  }
}

void WriteBuffer::Freeze(Longevity of_values) {
  active_->of_values = of_values;
  auto next = std::make_unique<Generation>();
  next->records = std::make_shared<RecordLayer>(
      RecordLayer::Below{active_->records, active_->records->below().files});
  const std::lock_guard lock(mutex_);
  KEELSON_CHECK(frozen_ == nullptr, "one flush at a time");
  frozen_ = std::exchange(active_, std::move(next));
  changed_.Freeze();
}

void WriteBuffer::NoteIngestion() {
  KEELSON_CHECK(frozen_ == nullptr && active_->newest.empty(), "nothing is unflushed");
  active_->records->Rebase(db_->Snapshot());
  ++flushes_;
  Release(SIZE_MAX);
}

void WriteBuffer::Flushed() {
  const SnapshotPtr files = db_->Snapshot();
  frozen_->records->SetFlushed(files);
  active_->records->Rebase(files);
  std::unique_ptr<Generation> flushed;
  {
    const std::lock_guard lock(mutex_);
    ++flushes_;
    flushed = std::move(frozen_);
    unreleased_.push_back(std::move(flushed->newest));
  }
  changed_.ForgetFrozen();
  flushed_layers_.push_front({flushed->records, flushed->records->memory()});
  for (auto& changes = flushed->changes; changes.size() > kFetchAhead; changes.pop_front()) {
    FetchVersion(changes[kFetchAhead].now.get(), 2);
    FetchVersion(changes[kFetchAhead].replaced.get(), 2);
  }
  flushed = nullptr;
  FreeOldLayers();
}

void WriteBuffer::Release(size_t keys) {
  for (; keys > 0; --keys) {
    while (releasing_.empty()) {
      const std::lock_guard lock(mutex_);
      if (unreleased_.empty()) return;
      releasing_ = std::move(unreleased_.front());
      unreleased_.pop_front();
    }
    if (releasing_.size() > kFetchAhead) FetchVersion(releasing_.rbegin()[kFetchAhead].get(), 3);
    VersionPtr version = std::move(releasing_.back());
    releasing_.pop_back();
    KeyTable::Entry entry(table_, version->key);
    if (entry.version() != version) continue;
    // Keys that are created and left alone must not push the others out.
    const bool stays = IsLive(version) && (entry.is_used() || version->version > 1);
    stays ? entry.Cache(std::move(version)) : entry.Erase();
  }
}

void WriteBuffer::FreeOldLayers() {
  uint64_t bytes = 0;
  for (const auto& held : std::exchange(flushed_layers_, {})) {
    const std::shared_ptr<RecordLayer> layer = held.layer.lock();
    if (layer == nullptr) continue;
    const uint64_t own = layer->bytes() + layer->writes() * kBufferOverheadBytes;
    const bool stays = bytes <= kMaxFlushedLayerBytes || own < kSmallLayerBytes;
    stays ? flushed_layers_.push_back(held) : layer->Expire();
    bytes += own;
  }
}

// The key stays locked on the way back, so no change on it is taken back meanwhile.
std::optional<VersionPtr> WriteBuffer::Find(std::string_view key, Revision bound,
                                            bool counts_as_use) {
  KeyTable::Entry entry(table_, key);
  VersionPtr version = entry.version();
  if (version == nullptr) return std::nullopt;
  if (counts_as_use) entry.SetUsed(true);
  if (version->mod() == kNeverWritten) return VersionPtr();
  while (version != nullptr && version->mod() > bound) {
    std::optional<BufferedChange> change = FindChange(StepBack(*version, bound));
    if (!change) break;
    version = std::move(change->replaced);
  }
  return version;
}

void WriteBuffer::Remember(std::string_view key, VersionPtr newest, uint64_t at_flushes) {
  if (key.empty()) return;
  if (newest == nullptr) newest = MakeTombstone(key, kNeverWritten, {});
  KeyTable::Entry entry(table_, key);
  if (entry.version() == nullptr && flushes() == at_flushes) entry.Cache(std::move(newest));
}

std::optional<BufferedChange> WriteBuffer::FindChange(Revision revision) const {
  const std::lock_guard lock(mutex_);
  for (const Generation* generation : {active_.get(), frozen_.get()}) {
    if (generation == nullptr || generation->changes.empty()) continue;
    if (revision < generation->changes.front().now->mod()) continue;
    const auto change = FirstChangeFrom(*generation, revision);
    if (change != generation->changes.end() && change->now->mod() == revision) return *change;
  }
  return std::nullopt;
}

Revision WriteBuffer::ListChanges(Revision from, size_t limit,
                                  std::vector<BufferedChange>* out) const {
  Revision oldest = kNewest;
  const std::lock_guard lock(mutex_);
  for (const Generation* generation : {frozen_.get(), active_.get()}) {
    if (generation == nullptr || generation->changes.empty()) continue;
    oldest = std::min(oldest, generation->changes.front().now->mod());
    if (from < oldest) break;
    auto change = FirstChangeFrom(*generation, from);
    for (; limit > 0 && change != generation->changes.end(); --limit) out->push_back(*change++);
  }
  return oldest;
}

void WriteBuffer::ListNewKeys(const KeyRange& range, size_t limit,
                              std::vector<VersionPtr>* out) const {
  out->clear();
  std::unique_lock lock(mutex_);
  AppendNewKeys(*active_, range, limit, out);
  const size_t of_active = out->size();
  if (frozen_ != nullptr && !kMutantRangeSkipsFrozen) AppendNewKeys(*frozen_, range, limit, out);
  lock.unlock();
  if (of_active == 0 || of_active == out->size()) return;
  const auto older = out->begin() + static_cast<ptrdiff_t>(of_active);
  std::inplace_merge(out->begin(), older, out->end(), Generation::ByKey());
  const auto end = std::unique(out->begin(), out->end(),
                               [](const auto& a, const auto& b) { return a->key == b->key; });
  out->resize(std::min<size_t>(end - out->begin(), limit));
}

}  // namespace keelson::storage
