#include "server/node/machine.h"

#include <google/protobuf/arena.h>
#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/bytes.h"
#include "base/check.h"
#include "base/view.h"
#include "proto/keelson/entry.pb.h"
#include "proto/keelson/zookeeper_keys.h"
#include "server/apply/likely_key.h"
#include "server/apply/plain_puts.h"
#include "storage/mvcc/apply_batch.h"

namespace keelson::server {
namespace {

absl::Status TooOld(uint32_t cluster, uint32_t reads) {
  return absl::UnimplementedError(absl::StrCat(
      "the cluster uses log entries of version ", cluster, ", this kvd reads them up to version ",
      reads, ": upgrade kvd on this member, then start it again"));
}

// Of an error that stops the member at an entry.
absl::Status AtEntry(raft::Index index, const absl::Status& status) {
  return absl::Status(status.code(),
                      absl::StrCat("apply of entry ", index.value(), ": ", status.message()));
}

// A request may be as deep as the library reads by itself (100 levels, groups that nobody knows
// among them) and stands one level deeper in its entry.
constexpr int kEntryDepth = 120;

bool Decode(std::string_view bytes, v1::LogEntry* entry) {
  const int size = static_cast<int>(bytes.size());
  if (entry->ParseFromArray(bytes.data(), size)) return true;
  google::protobuf::io::CodedInputStream input(reinterpret_cast<const uint8_t*>(bytes.data()),
                                               size);
  input.SetRecursionLimit(kEntryDepth);
  return entry->ParseFromCodedStream(&input) && input.ConsumedEntireMessage();
}

constexpr size_t kLookAhead = 32;  // entries

// Names the keys of the entries from `first` on, and fetches the bytes of the entries after those.
void LookAhead(const std::deque<raft::Entry>& queue, size_t first,
               const storage::ApplyBatch& batch) {
  const size_t end = std::min(first + kLookAhead, queue.size());
  if (end - first < 2) return;
  for (size_t i = end; i < std::min(end + kLookAhead, queue.size()); ++i) {
    __builtin_prefetch(queue[i].bytes().data());
  }
  std::array<std::string_view, kLookAhead> keys;
  size_t count = 0;
  for (size_t i = first; i < end; ++i) {
    keys[count] = LikelyKey(queue[i].bytes());
    if (!keys[count].empty()) ++count;
  }
  batch.Expect({keys.data(), count});
}

}  // namespace

std::string EncodeAppliedConfiguration(raft::Index index, std::string_view configuration) {
  std::string stored;
  AppendLittle(index.value(), &stored);
  stored.append(configuration);
  return stored;
}

absl::StatusOr<AppliedConfiguration> DecodeAppliedConfiguration(std::string_view stored) {
  uint64_t index = 0;
  if (!TakeLittle(&stored, &index)) {
    return absl::DataLossError("the store's applied configuration is too short");
  }
  return AppliedConfiguration{raft::Index(index), stored};
}

// One large entry on its way through another thread.
struct Machine::Large {
  std::unique_ptr<storage::ApplyBatch> batch;
  AppliedSlice slice;
  absl::Status status;
};

Machine::Machine(storage::OpenedStore store, Origin self, uint32_t reads, const Loop* clock,
                 const RequestLimits& requests)
    : store_(std::move(store.store)),
      generation_(store.generation),
      self_(self),
      reads_(reads),
      clock_(clock),
      requests_(requests),
      applier_(&facts_, &access_, &requests_) {}

Machine::~Machine() = default;

absl::Status Machine::Load() {
  if (auto status = facts_.Load(*store_); !status.ok()) return status;
  if (auto status = access_.Load(*store_); !status.ok()) return status;
  if (auto status = requests_.Load(*store_); !status.ok()) return status;
  applier_.Load(*store_);
  request_position_ = requests_.newest();
  lease_count_ = 0;
  const auto count = [this](int64_t /*id*/, std::string_view /*record*/) { ++lease_count_; };
  if (auto status = store_->ForEachLease(count); !status.ok()) return status;
  return facts_.version() > reads_ ? TooOld(facts_.version(), reads_) : absl::OkStatus();
}

void Machine::Enqueue(std::vector<raft::Entry> entries) {
  for (raft::Entry& entry : entries) {
    const raft::Index before = queue_.empty() ? applied() : queue_.back().index;
    KEELSON_CHECK(entry.index == before.Next(), "committed entries come without gaps");
    queue_.push_back(std::move(entry));
  }
}

absl::StatusOr<bool> Machine::ApplyEntry(const raft::Entry& entry, storage::ApplyBatch& batch,
                                         AppliedSlice* slice,
                                         std::optional<std::string>* configuration) {
  if (entry.type == raft::EntryType::kConfig) {
    *configuration = EncodeAppliedConfiguration(entry.index, entry.bytes());
    slice->configuration_applied = true;
    return true;
  }
  if (entry.type == raft::EntryType::kNoop) return true;
  // A small entry is parsed into memory on the stack, which saves several allocations.
  alignas(8) std::array<char, 1024> room;
  google::protobuf::Arena arena(room.data(), room.size());
  v1::LogEntry& decoded = *v1::LogEntry::default_instance().New(&arena);
  PlainPuts plain;
  const bool is_plain = ReadPlainPuts(entry.bytes(), &plain);
  if (!Decode(is_plain ? plain.head : entry.bytes(), &decoded)) {
    return AtEntry(entry.index, UnknownEntry());
  }
  if (decoded.has_cluster_version() && decoded.cluster_version().version() > reads_) {
    return AtEntry(entry.index, TooOld(decoded.cluster_version().version(), reads_));
  }
  const bool ours = decoded.id().member() == self_.member && decoded.id().boot() == self_.boot;
  const int64_t compacted_before = batch.compact_revision();
  ApplyResult result = is_plain ? applier_.ApplyPuts(plain.puts, decoded, ours, batch)
                                : applier_.Apply(decoded, ours, batch);
  slice->requests += is_plain ? plain.puts.size() : 1;
  if (storage::IsTooMuchWork(result.status)) return false;
  if (result.fatal) return AtEntry(entry.index, result.status);
  if (batch.compact_revision() != compacted_before) slice->compacted = batch.compact_revision();
  slice->facts_changed = slice->facts_changed || decoded.has_alarm() ||
                         decoded.has_member_attributes() || decoded.has_cluster_version();
  if (decoded.has_follow()) NoteFollow(decoded.follow(), slice);
  if (decoded.has_auth_change() || decoded.has_login()) {
    NoteAccess(decoded, entry.index, &result, slice);
  }
  if (ours) {
    slice->answers.push_back({decoded.id().sequence(), entry.index, std::move(result)});
  }
  return true;
}

void Machine::NoteFollow(const v1::FollowEntry& entry, AppliedSlice* slice) const {
  slice->facts_changed = slice->facts_changed || entry.has_transition();
  slice->access_changed = slice->access_changed || entry.has_users();
  slice->may_skip_revisions = slice->may_skip_revisions || entry.has_transition() ||
                              facts_.follow().mode == FollowMode::kCopying;
}

void Machine::NoteAccess(const v1::LogEntry& entry, raft::Index index, ApplyResult* result,
                         AppliedSlice* slice) {
  if (!result->status.ok()) return;
  if (entry.has_auth_change()) {
    slice->access_changed = true;
    return;
  }
  const v1::Login& login = entry.login();
  const std::string token = absl::StrCat(login.secret(), ".", index.value());
  if (result->response != nullptr) {
    static_cast<etcdserverpb::AuthenticateResponse&>(*result->response).set_token(token);
  }
  slice->logins.push_back({login.user(), token, login.revision()});
}

absl::StatusOr<AppliedSlice> Machine::ApplySlice(const SliceLimits& limits, size_t max_entries) {
  KEELSON_CHECK(has_work() && !front_is_large_, "there is something to apply");
  AppliedSlice slice;
  std::optional<std::string> configuration;
  auto batch = store_->NewBatch();
  if (facts_.version() >= kLargeValuesVersion) batch->KeepLargeValuesApart();
  size_t bytes = 0;
  do {
    if (slice.ids.size() % kLookAhead == 0) LookAhead(queue_, slice.ids.size(), *batch);
    const raft::Entry& entry = queue_[slice.ids.size()];
    batch->LimitWork(limits.entry_work);
    const auto applied = ApplyEntry(entry, *batch, &slice, &configuration);
    if (!applied.ok()) return applied.status();
    front_is_large_ = !*applied;
    if (front_is_large_) break;
    slice.ids.push_back(entry.id());
    bytes += raft::EntryCost(entry);
  } while (slice.ids.size() < std::min({queue_.size(), limits.entries, max_entries}) &&
           slice.requests < limits.entries && bytes < limits.bytes && batch->work() < limits.work);
  if (slice.ids.empty()) return slice;
  const uint64_t began = Micros();
  auto committed = batch->Commit(slice.ids.back(), std::move(configuration));
  slice.commit_took = std::chrono::microseconds(Micros() - began);
  if (!committed.ok()) return committed.status();
  Conclude(*std::move(committed), &slice);
  return slice;
}

void Machine::Conclude(storage::CommitResult committed, AppliedSlice* slice) {
  queue_.erase(queue_.begin(), queue_.begin() + static_cast<std::ptrdiff_t>(slice->ids.size()));
  slice->last = slice->ids.back().index;
  slice->changes = std::move(committed.changes);
  slice->spilled = committed.spilled;
  slice->cold_reads = committed.cold_reads;
  slice->revision = committed.revision;
  slice->lease_changes = applier_.TakeLeaseChanges();
  for (const LeaseChange& change : slice->lease_changes) {
    if (!change.remaining_seconds) lease_count_ += change.ttl_seconds > 0 ? 1 : -1;
  }
  request_position_ = requests_.newest();
}

std::function<void()> Machine::StartLarge(uint64_t disk_room, const SliceLimits& limits) {
  KEELSON_CHECK(front_is_large_ && large_ == nullptr, "the next entry is large");
  front_is_large_ = false;
  large_ = std::make_unique<Large>();
  large_->batch = store_->NewBatch();
  large_->batch->HandOver(disk_room);
  large_->slice.ids.push_back(queue_.front().id());
  return [this, large = large_.get(), entry = queue_.front(), limits] {
    RunLarge(entry, limits.packed_bytes, large);
  };
}

// On another thread: nothing of the machine is used but applier, named requests, clock and, read
// only, the facts, which the loop leaves alone while a large entry runs.
void Machine::RunLarge(const raft::Entry& entry, size_t packed_bytes, Large* large) {
  std::optional<std::string> configuration;
  const auto applied = ApplyEntry(entry, *large->batch, &large->slice, &configuration);
  large->status = applied.status();
  if (!applied.ok()) return;
  KEELSON_CHECK(*applied, "without a limit no entry is too large");
  for (AppliedSlice::Answer& answer : large->slice.answers)
    PackLargeResponse(packed_bytes, &answer.result);
  large->slice.may_change_tree =
      large->batch->MayHaveChanged(storage::KeyRange::Prefix(zookeeper_keys::kRoot));
  const uint64_t began = Micros();
  large->status = large->batch->Prepare(entry.id(), std::move(configuration));
  large->slice.commit_took = std::chrono::microseconds(Micros() - began);
}

std::function<void()> Machine::ContinueLarge() {
  if (!large_->status.ok() || !large_->batch->needs_ingest()) return nullptr;
  return [large = large_.get()] { large->status = large->batch->Ingest(); };
}

absl::StatusOr<AppliedSlice> Machine::FinishLarge() {
  KEELSON_CHECK(large_ != nullptr, "a large entry was started");
  const std::unique_ptr<Large> large = std::move(large_);
  if (!large->status.ok()) return large->status;
  Conclude(large->batch->Publish(), &large->slice);
  return std::move(large->slice);
}

void Machine::DropLarge() {
  KEELSON_CHECK(large_ != nullptr, "a large entry was started");
  large_ = nullptr;
}

std::vector<raft::Entry> Machine::TakeQueue() {
  std::vector<raft::Entry> entries(std::make_move_iterator(queue_.begin()),
                                   std::make_move_iterator(queue_.end()));
  queue_.clear();
  return entries;
}

absl::StatusOr<storage::OpenedStore> Machine::Replace(storage::OpenedStore store) {
  KEELSON_CHECK(large_ == nullptr, "the store's batch has ended");
  queue_.clear();
  front_is_large_ = false;
  // Of what was applied and not committed.
  (void)applier_.TakeLeaseChanges();
  std::swap(store_, store.store);
  std::swap(generation_, store.generation);
  if (auto status = Load(); !status.ok()) return status;
  return store;
}

}  // namespace keelson::server
