// Applies the member's budget to one connection of any protocol: it reports the connection's
// memory, pauses its reading, and ends it if it holds memory that others need without progress.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "server/budget/account.h"
#include "server/call/session.h"
#include "server/rpc/session_context.h"

namespace keelson::server {

// The connection's thread only.
class ConnectionBudget final : private DeadlineQueue::Entry {
 public:
  // `close` ends the connection, but does not destroy this object.
  ConnectionBudget(SessionContext& context, SessionHost& host, AccountPtr account,
                   std::function<void()> close);
  ~ConnectionBudget() override { End(); }

  const AccountPtr& account() const { return account_; }

  void OnReceived(size_t bytes) { account_->received_bytes += bytes; }
  void OnSent(size_t bytes) { account_->sent_bytes += bytes; }
  void SetMemory(size_t partial_bytes, size_t unread_bytes);
  // After it has returned false, it wakes the host to ask again.
  bool MayRead();
  void End();

 private:
  // By `due`, the account's counters must have reached these values. 0 demands nothing.
  struct Progress {
    DeadlineQueue::Time due = {};
    uint64_t received_bytes = 0;
    uint64_t sent_bytes = 0;
    uint64_t shortages = 0;  // of the ledger at the beginning
  };

  void OnDeadline() override;
  void ExpectProgress();
  bool IsWithinBudget();
  void EndUpload();
  // Returns null if the connection may stay.
  const char* ReasonToEvict() const;
  bool has_large_partial() const { return partial_.bytes() > account_->options().small_bytes; }

  SessionContext& context_;
  SessionHost& host_;
  const AccountPtr account_;
  const std::function<void()> close_;
  MemoryHold partial_{account_, MemoryUse::kPartial};
  MemoryHold unread_{account_, MemoryUse::kUnread};
  Progress expected_;
  bool is_uploading_ = false;  // It is one of Ledger::uploads.
  bool is_paused_ = false;
};

}  // namespace keelson::server
