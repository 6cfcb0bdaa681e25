#include "server/rpc/connection_budget.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace keelson::server {

ConnectionBudget::ConnectionBudget(SessionContext& context, SessionHost& host, AccountPtr account,
                                   std::function<void()> close)
    : context_(context), host_(host), account_(std::move(account)), close_(std::move(close)) {}

void ConnectionBudget::SetMemory(size_t partial_bytes, size_t unread_bytes) {
  if (account_->closed()) return;
  if (partial_bytes < partial_.bytes()) {
    EndUpload();
    expected_.received_bytes = 0;
  }
  if (unread_bytes == 0) expected_.sent_bytes = 0;
  partial_.Set(partial_bytes);
  unread_.Set(unread_bytes);
  // The socket's buffer takes the first megabytes, which must not buy the client a second period.
  const bool has_progressed = expected_.sent_bytes > 0 &&
                              account_->sent_bytes >= expected_.sent_bytes &&
                              account_->received_bytes >= expected_.received_bytes;
  if (has_progressed) expected_ = {};
  if ((!armed() || (has_progressed && !is_paused_)) && (unread_bytes > 0 || has_large_partial()))
    ExpectProgress();
}

void ConnectionBudget::ExpectProgress() {
  const BudgetOptions& options = account_->options();
  if (const DeadlineQueue::Time now = context_.Now(); now >= expected_.due) {
    const size_t progress = options.min_progress_bytes;
    expected_ = {.due = now + options.stall_timeout,
                 .received_bytes = has_large_partial() ? account_->received_bytes + progress : 0,
                 .sent_bytes = account_->sent_bytes + std::min(unread_.bytes(), progress),
                 .shortages = account_->ledger().shortages};
  }
  context_.deadlines.Set(*this, expected_.due);
}

bool ConnectionBudget::MayRead() {
  if (IsWithinBudget()) return true;
  ++account_->ledger().shortages;
  // The client is not to blame for this time: its window updates are not read either.
  expected_ = {};
  if (!std::exchange(is_paused_, true))
    context_.deadlines.Set(*this, context_.Now() + std::chrono::milliseconds(20));
  return false;
}

bool ConnectionBudget::IsWithinBudget() {
  if (is_uploading_ || account_->MayReceive()) return true;
  // Queued requests leave without further input, unless they wait for a window update.
  const bool has_queue =
      account_->memory().of(MemoryUse::kQueued) > account_->options().small_bytes;
  if (has_queue && unread_.bytes() == 0) return false;
  if (!has_large_partial()) return true;
  if (unread_.bytes() == 0 &&
      account_->ledger().memory.of(MemoryUse::kQueued) > account_->options().memory_bytes / 2)
    return false;
  // Partial requests leave only by growing, so a few connections at a time may complete one.
  is_uploading_ = true;
  if (++account_->ledger().uploads > account_->options().uploads) EndUpload();
  return is_uploading_;
}

void ConnectionBudget::EndUpload() {
  if (std::exchange(is_uploading_, false)) --account_->ledger().uploads;
}

const char* ConnectionBudget::ReasonToEvict() const {
  const Ledger& ledger = account_->ledger();
  if (ledger.shortages == expected_.shortages && ledger.memory.all() < ledger.options.memory_bytes)
    return nullptr;
  if (account_->sent_bytes < expected_.sent_bytes && !account_->MayRespondLarge())
    return "the client does not read its responses, and other requests need their memory";
  if (account_->received_bytes < expected_.received_bytes &&
      (is_uploading_ || !account_->MayReceive()))
    return "the client does not complete its requests, and other requests need their memory";
  return nullptr;
}

void ConnectionBudget::OnDeadline() {
  is_paused_ = false;
  const char* const reason = ReasonToEvict();
  if (reason == nullptr) return host_.Wake();
  ++account_->ledger().evictions;
  if (context_.options.on_trouble) context_.options.on_trouble(account_->peer(), reason);
  close_();
}

void ConnectionBudget::End() {
  if (account_->closed()) return;
  SetMemory(0, 0);
  context_.deadlines.Clear(*this);
  account_->Close();
}

}  // namespace keelson::server
