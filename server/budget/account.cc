#include "server/budget/account.h"

#include <algorithm>

namespace keelson::server {

void Account::Close() {
  closed_ = true;
  const std::lock_guard lock(ledger_->mutex);
  ledger_->open.erase(id_);
}

// The share is a part of the free memory, so heavy clients stop while light ones still find some
// (Choudhury and Hahne, "Dynamic queue length thresholds for shared-memory packet switches").
bool Account::IsWithinShare(size_t own, size_t total) const {
  const size_t limit = options().memory_bytes;
  return total < limit / 2 || (total < limit && own < (limit - total) / 4);
}

// Requests leave only by becoming responses, so neither direction may shut the other out.
size_t Account::TotalOf(size_t same_direction, size_t other_direction) const {
  return same_direction + std::min(other_direction, options().memory_bytes / 4 * 3);
}

bool Account::MayRespondLarge() const {
  const MemoryCounts& all = ledger_->memory;
  return IsWithinShare(memory_.responses(), TotalOf(all.responses(), all.requests())) || closed_;
}

bool Account::MayRespondAtOnce() const {
  return MayRespondLarge() ||
         (memory_.responses() < options().small_bytes &&
          ledger_->memory.of(MemoryUse::kUnread) < options().memory_bytes / 4 * 5);
}

// Only a complete response shows whether its client reads, so incomplete ones leave room for those.
bool Account::MayBuildUpTo(size_t total) const {
  return (ledger_->memory.of(MemoryUse::kBuilding) < total && MayRespondLarge()) || closed_;
}

bool Account::MayExceedShare() const {
  const size_t limit = options().memory_bytes;
  const size_t unread = ledger_->memory.of(MemoryUse::kUnread);
  if (ledger_->memory.responses() >= limit) return unread < limit / 8;
  return IsWithinShare(memory_.of(MemoryUse::kUnread), unread);
}

bool Account::MayReceive() const {
  const MemoryCounts& all = ledger_->memory;
  return memory_.requests() <= options().small_bytes ||
         IsWithinShare(memory_.requests(), TotalOf(all.requests(), all.responses()));
}

bool Account::HasTooManyRequests() const {
  const MemoryCounts& all = ledger_->memory;
  const size_t limit = options().memory_bytes;
  // A slow reader is not paused, because its window updates must be read. Its queue would take the
  // memory of all others.
  if (memory_.of(MemoryUse::kQueued) > limit / 8 && !MayRespondSmall()) return true;
  return memory_.requests() > std::max(options().small_bytes, limit / 128) &&
         TotalOf(all.requests(), all.responses()) >= limit;
}

bool Account::HasTooManyResponses() const {
  return memory_.of(MemoryUse::kUnread) > options().memory_bytes / 16 &&
         ledger_->memory.of(MemoryUse::kUnread) > options().memory_bytes / 2 * 3;
}

void MemoryHold::Change(size_t bytes) {
  const size_t old_bytes = std::exchange(bytes_, bytes);
  if (account_ == nullptr) return;
  account_->memory_.Replace(use_, old_bytes, bytes);
  account_->ledger_->memory.Replace(use_, old_bytes, bytes);
}

}  // namespace keelson::server
