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

void MemoryWaits::WhenMayGrow(const AccountPtr& account, const Ticket& ticket, Task task) {
  ClientOf(account).growing.emplace(*ticket, Growth{ticket, std::move(task)});
}

MemoryWaits::Client& MemoryWaits::ClientOf(const AccountPtr& account) {
  PollSoon();
  Client& client = clients_[account->id()];
  if (std::exchange(client.account, account) == nullptr) client.last_served = ++served_;
  return client;
}

void MemoryWaits::PollSoon() {
  if (std::exchange(poll_is_due_, true)) return;
  loop_.After(std::chrono::milliseconds(2), lifetime_.IfAlive([this] { Poll(); }));
}

void MemoryWaits::Poll() {
  poll_is_due_ = false;
  ++ledger_.shortages;
  if (exempt_.expired()) ExemptOldest();

  // Each round runs one task of each client, beginning with the client that has waited longest.
  std::vector<Client*> round;
  round.reserve(clients_.size());
  for (auto& [id, client] : clients_) round.push_back(&client);
  std::stable_sort(round.begin(), round.end(), [](const Client* a, const Client* b) {
    return a->last_served < b->last_served;
  });
  const uint64_t end = loop_.LiveMicros() + ledger_.options.turn_nanos / 1000;
  for (size_t i = 0; i < round.size(); ++i) {
    Client* const client = round[i];
    if (!RunNext(*client)) continue;
    client->last_served = ++served_;
    if (loop_.LiveMicros() >= end) break;
    round.push_back(client);
  }

  std::erase_if(clients_, [](const auto& entry) {
    return entry.second.small.empty() && entry.second.large.empty() && entry.second.growing.empty();
  });
  if (!clients_.empty()) PollSoon();
}

void MemoryWaits::ExemptOldest() {
  Client* oldest = nullptr;
  for (auto& [id, client] : clients_) {
    if (client.growing.empty() || !client.account->MayExceedShare()) continue;
    if (oldest == nullptr || client.growing.begin()->first < oldest->growing.begin()->first)
      oldest = &client;
  }
  if (oldest == nullptr) return;
  const auto growth = oldest->growing.extract(oldest->growing.begin());
  exempt_ = growth.mapped().ticket;
  growth.mapped().task();
}

bool MemoryWaits::RunNext(Client& client) {
  const bool large_fits = client.account->MayRespondLarge();
  if (large_fits && client.small.empty() && !client.growing.empty()) {
    client.growing.extract(client.growing.begin()).mapped().task();
    return true;
  }
  std::list<Task>& tasks = large_fits && client.small.empty() ? client.large : client.small;
  if (tasks.empty() || !client.account->MayRespondSmall()) return false;
  const Task task = std::move(tasks.front());
  tasks.pop_front();
  task();
  return true;
}

}  // namespace keelson::server
