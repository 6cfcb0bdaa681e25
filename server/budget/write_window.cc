#include "server/budget/write_window.h"

#include <utility>

namespace keelson::server {

bool WriteWindow::TryEnter(Account& account, uint64_t cost) {
  const bool is_cheap = cost <= min_size_ / 128;
  const bool is_only_write = account.open_writes++ == 0;
  if (!HasRoom() || !queue_.empty()) {
    if (!is_cheap || !is_only_write) return false;
    if (!queue_.empty()) narrow_until_ = loop_.Now() + std::chrono::seconds(1);
  }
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

// A light client passes the queue, but not the writes in the log. While there is such a client, its
// latency counts for more than the throughput of the clients with a backlog.
bool WriteWindow::HasRoom() const {
  return used_ < size_ / 4 || (used_ < size_ && loop_.Now() >= narrow_until_);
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
    while (HasRoom() && !queue_.empty()) queue_.Pop()();
  }));
}

// A slow disk or network needs more writes at once for the same throughput. Only a write without
// others before it is measured, or else a long line would justify a longer one.
void WriteWindow::Resize(Duration commit_time) {
  constexpr Duration kFastCommit = std::chrono::milliseconds(10);
  size_ = min_size_ * static_cast<uint64_t>(std::clamp<int64_t>(commit_time / kFastCommit, 1, 16));
}

}  // namespace keelson::server
