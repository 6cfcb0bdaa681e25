#include "server/budget/memory_waits.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace keelson::server {

void MemoryWaits::WhenSmallFits(const AccountPtr& account, Task task) {
  ClientOf(account).small.push_back(std::move(task));
}

void MemoryWaits::WhenLargeFits(const AccountPtr& account, Task task) {
  ClientOf(account).large.push_back(std::move(task));
}

void MemoryWaits::WhenLongFits(const AccountPtr& account, Task task) {
  ClientOf(account).long_reads.push_back(std::move(task));
}

void MemoryWaits::WhenMayGrow(const AccountPtr& account, const Ticket& ticket, Task task) {
  ClientOf(account).growing.emplace(*ticket, Growth{ticket, std::move(task)});
}

MemoryWaits::Client& MemoryWaits::ClientOf(const AccountPtr& account) {
  PollSoon();
  Client& client = clients_[account->id()];
  if (std::exchange(client.account, account) == nullptr)
    client.arrived = client.last_served = ++served_;
  return client;
}

void MemoryWaits::PollSoon() {
  if (std::exchange(poll_is_due_, true)) return;
  loop_.After(std::chrono::milliseconds(2), lifetime_.IfAlive([this] { Poll(); }));
}

// A round runs one task of each client.
std::vector<MemoryWaits::Client*> MemoryWaits::NextRound() {
  std::vector<Client*> round;
  round.reserve(clients_.size());
  for (auto& [id, client] : clients_) round.push_back(&client);
  std::stable_sort(round.begin(), round.end(), [this](const Client* a, const Client* b) {
    return serves_newest_ ? a->arrived > b->arrived : a->last_served < b->last_served;
  });
  return round;
}

void MemoryWaits::Poll() {
  poll_is_due_ = false;
  ++ledger_.shortages;
  if (exempt_.expired()) ExemptOne();

  std::vector<Client*> round = NextRound();
  const uint64_t served_before = served_;
  const uint64_t end = loop_.LiveMicros() + ledger_.options.turn_nanos / 1000;
  for (size_t i = 0; i < round.size(); ++i) {
    Client* const client = round[i];
    if (!RunNext(*client)) continue;
    client->last_served = ++served_;
    if (loop_.LiveMicros() >= end) break;
    round.push_back(client);
  }
  if (served_ != served_before) serves_newest_ = !serves_newest_;

  std::erase_if(clients_, [](const auto& entry) {
    const Client& client = entry.second;
    return client.small.empty() && client.large.empty() && client.long_reads.empty() &&
           client.growing.empty();
  });
  if (!clients_.empty()) PollSoon();
}

void MemoryWaits::ExemptOne() {
  Client* chosen = nullptr;
  for (auto& [id, client] : clients_) {
    if (client.growing.empty() || !client.account->MayExceedShare()) continue;
    if (chosen == nullptr ||
        (client.growing.begin()->first > chosen->growing.begin()->first) == exempts_newest_)
      chosen = &client;
  }
  if (chosen == nullptr) return;
  exempts_newest_ = !exempts_newest_;
  const auto growth = chosen->growing.extract(chosen->growing.begin());
  exempt_ = growth.mapped().ticket;
  growth.mapped().task();
}

bool MemoryWaits::RunNext(Client& client) {
  const auto run_first = [](std::list<Task>& tasks) {
    const Task task = std::move(tasks.front());
    tasks.pop_front();
    task();
    return true;
  };
  const Account& account = *client.account;
  if (!client.small.empty()) return account.MayRespondSmall() && run_first(client.small);
  if (!client.growing.empty() && account.MayGrowLong()) {
    client.growing.extract(client.growing.begin()).mapped().task();
    return true;
  }
  if (!client.long_reads.empty() && account.MayBeginLong()) return run_first(client.long_reads);
  return !client.large.empty() && account.MayRespondAtOnce() && run_first(client.large);
}

}  // namespace keelson::server
