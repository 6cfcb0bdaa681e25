// Makes a batch the store's state. Its changes of keys are in the write buffer already.
#include <utility>

#include "base/check.h"
#include "base/try.h"
#include "storage/mvcc/batch.h"
#include "storage/mvcc/view_state.h"

namespace keelson::storage {
namespace {

constexpr int64_t kBalanceKeysPerCommit = 64;
constexpr int64_t kBalanceKeysPerNewKey = 4;

// Commits release flushed versions faster than they add new ones, both in keys and in bytes.
constexpr size_t kBytesPerReleasedKey = 256;
constexpr size_t kReleasedKeysPerCommit = 32;
constexpr size_t kReleasedKeysPerChange = 2;

}  // namespace

absl::Status Batch::Prepare(raft::EntryId applied, std::optional<std::string> configuration) {
  KEELSON_CHECK(!request_open_ && stage_ == Stage::kOpen, "requests end before the commit");
  KEELSON_CHECK(applied.index >= state_.applied.index, "the applied index only grows");
  KEELSON_TRY(spill_failure_);
  KEELSON_TRY(core_->db->CheckCommit());
  state_.applied = applied;
  result_.revision = state_.revision;
  configuration_ = std::move(configuration);
  lease_keys_ = nullptr;
  if (spill_ != nullptr) return PrepareSpilled();
  stage_ = Stage::kPrepared;
  WriteRecords();
  NoteChanges();
  const auto keys = static_cast<int64_t>(pending_count() + taken_over_.size());
  uint64_t bytes = 0;
  for (const Change& change : result_.changes) bytes += change.now->value.size();
  buffer_->Release(kReleasedKeysPerCommit + kReleasedKeysPerChange * keys +
                   bytes / kBytesPerReleasedKey);
  absl::Status status = core_->counts.Balance(RecordReader(buffer_),
                                              kBalanceKeysPerCommit + kBalanceKeysPerNewKey * keys);
  // A flush would write the changes under the state before them.
  if (!status.ok()) core_->db->Spend(status);
  return status;
}

CommitResult Batch::Publish() {
  KEELSON_CHECK(stage_ == Stage::kPrepared && spill_ == nullptr, "what is published was written");
  stage_ = Stage::kPublished;
  core_->handed_over = false;
  if (configuration_) core_->configuration = *std::move(configuration_);
  core_->state = state_;
  ingested_ ? core_->NoteFlush() : core_->NoteCommit();
  core_->key_count = core_->counts.total();
  core_->view = nullptr;
  return std::move(result_);
}

void Batch::WriteRecords() {
  const auto set = [this](Family family, std::string_view key, const RawOverlay::Value& value) {
    spill_ != nullptr ? spill_->Set(family, key, value)
                      : buffer_->active().records->Set(family, key, value);
  };
  for (const auto& [key, value] : attachments_.map()) {
    set(kLeaseKeys, key, value);
    core_->db->gaps(kLeaseKeys).Note(key, value.has_value(), state_.revision);
  }
  for (const auto& [key, value] : leases_.map()) {
    set(kLeases, key, value);
    core_->recent_leases.Note(key, value);
  }
  for (const auto& [key, value] : meta_.map()) set(kMeta, key, value);
  if (configuration_) set(kMeta, kConfigurationKey, configuration_);
}

void Batch::TotalPending() {
  if (!result_.spilled) result_.spilled = SpilledChanges{.first_revision = base_revision_ + 1};
  for (size_t i = 0; i < pending_count(); ++i) {
    const VersionPtr& now = pending(i).now;
    result_.spilled->totals.Add({now->mod(), now->deleted(), now, nullptr});
  }
}

void Batch::NoteKey(std::string_view key, bool exists) {
  core_->counts.Add(key, exists ? 1 : -1, state_.revision);
  core_->db->gaps(kLatest).Note(key, exists, state_.revision);
}

void Batch::NoteChanges() {
  // Before the requests, which may remove these keys again.
  for (const auto& [key, more] : taken_over_) core_->counts.Add(key, more, state_.revision);
  const size_t count = pending_count();
  const bool omits = OmitsReplacedValues() && buffer_->active().absent_value_bytes > 0;
  omits ? TotalPending() : result_.changes.reserve(count);
  for (size_t i = 0; i < count; ++i) {
    const BufferedChange& change = pending(i);
    if (change.key_delta() != 0) NoteKey(change.now->key, change.key_delta() > 0);
    if (omits) continue;
    result_.changes.push_back(
        {change.now->mod(), change.now->deleted(), change.now, PairOf(change.replaced)});
  }
  // Keys that are taken over come without a revision of their own.
  if (!taken_over_.empty()) core_->ResetGaps(state_.revision + 1);
}

}  // namespace keelson::storage
