#include "server/budget/write_window.h"

#include <utility>

namespace keelson::server {

bool WriteWindow::TryEnter(Account& account, uint64_t cost) {
  const bool is_cheap = cost <= min_size_ / 128;
  const bool is_only_write = account.open_writes++ == 0;
  if ((used_ >= size_ || !queue_.empty()) && !(is_cheap && is_only_write)) return false;
  if (used_ == 0 && is_cheap) first_entered_ = loop_.Now();
  Enter(account, cost);
  return true;
}

void WriteWindow::Wait(const AccountPtr& account, uint64_t cost, FairQueue::Task entered) {
  queue_.Push(account, [this, account, cost, entered = std::move(entered)] {
    Enter(*account, cost);
    entered();
  });
}

void WriteWindow::Enter(Account& account, uint64_t cost) {
  used_ += cost;
  queue_.Charge(account, cost);
}

void WriteWindow::Leave(Account& account, uint64_t cost) {
  --account.open_writes;
  used_ -= cost;
  if (const auto entered = std::exchange(first_entered_, std::nullopt))
    Resize(loop_.Now() - *entered);
  // The node is not called from inside its own response.
  if (queue_.empty() || std::exchange(is_posted_, true)) return;
  loop_.Post(lifetime_.IfAlive([this] {
    is_posted_ = false;
    while (used_ < size_ && !queue_.empty()) queue_.Pop()();
  }));
}

// A slow disk or network needs more writes at once for the same throughput. Only a write without
// others before it is measured, or else a long line would justify a longer one.
void WriteWindow::Resize(Duration commit_time) {
  constexpr Duration kFastCommit = std::chrono::milliseconds(10);
  size_ = min_size_ * static_cast<uint64_t>(std::clamp<int64_t>(commit_time / kFastCommit, 1, 16));
}

}  // namespace keelson::server
