#include "server/budget/traffic.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/view.h"

namespace keelson::server {
namespace {

constexpr size_t kMaxPrefixes = 2048;
constexpr size_t kMaxPrefixBytes = 128;

// Roughly the nanoseconds that the member has spent, or the bytes that it holds.
uint64_t WeightOf(const TrafficRow& row) {
  return row.requests * 4096 + row.bytes + row.read_nanos + row.memory_bytes;
}

template <typename Map>
std::vector<TrafficRow> Heaviest(Map all, size_t count) {
  std::vector<TrafficRow> rows;
  for (auto& [key, row] : all) {
    if (WeightOf(row) > 0) rows.push_back(std::move(row));
  }
  std::sort(rows.begin(), rows.end(), [](const TrafficRow& a, const TrafficRow& b) {
    if (WeightOf(a) != WeightOf(b)) return WeightOf(a) > WeightOf(b);
    return std::tie(a.name, a.user) < std::tie(b.name, b.user);
  });
  rows.resize(std::min(rows.size(), count));
  return rows;
}

}  // namespace

std::string_view TrafficPrefixOf(std::string_view key) {
  key = key.substr(0, kMaxPrefixBytes);
  const size_t first = key.find('/', 1);
  if (first == std::string_view::npos) return key;
  const size_t second = key.find('/', first + 1);
  return key.substr(0, (second == std::string_view::npos ? first : second) + 1);
}

std::vector<AccountPtr> Traffic::OpenAccounts() const {
  std::vector<AccountPtr> accounts;
  const std::lock_guard lock(ledger_.mutex);
  for (const auto& [id, weak] : ledger_.open) {
    if (AccountPtr account = weak.lock()) accounts.push_back(std::move(account));
  }
  return accounts;
}

Traffic::Id Traffic::Begin() {
  const Id id{++last_id_};
  Measurement& measurement = measurements_[id];
  for (const AccountPtr& account : OpenAccounts()) {
    measurement.clients[account->id()] = {account,
                                          {.bytes = account->received_bytes + account->sent_bytes,
                                           .read_nanos = account->read_nanos}};
  }
  return id;
}

TrafficReport Traffic::End(Id id, size_t max_rows) {
  Measurement measurement = std::move(measurements_.extract(id).mapped());
  for (const AccountPtr& account : OpenAccounts())
    measurement.clients[account->id()].account = account;

  std::map<std::pair<std::string, std::string>, TrafficRow> clients;
  for (const auto& [number, client] : measurement.clients) {
    const Account& account = *client.account;
    // A client that connects for each request is heavy only in the sum.
    const std::string& peer = account.peer();
    const std::string name = account.closed() ? peer.substr(0, peer.rfind(':')) + ":*" : peer;
    TrafficRow& row = clients[{name, client.row.user}];
    row.name = name;
    row.user = client.row.user;
    row.requests += client.row.requests;
    row.bytes += account.received_bytes + account.sent_bytes - client.row.bytes;
    row.read_nanos += account.read_nanos - client.row.read_nanos;
    row.memory_bytes += account.memory().all();
  }
  return {Heaviest(std::move(clients), max_rows),
          Heaviest(std::move(measurement.prefixes), max_rows)};
}

void Traffic::AddRequest(const AccountPtr& account, std::string_view user, std::string_view key,
                         size_t bytes) {
  for (auto& [id, measurement] : measurements_) {
    Client& client = measurement.clients[account->id()];
    client.account = account;
    if (!user.empty()) client.row.user = user;
    ++client.row.requests;
  }
  AddToPrefix(key, 1, bytes);
}

void Traffic::AddToPrefix(std::string_view key, uint64_t requests, size_t bytes) {
  if (key.empty()) return;
  const std::string_view prefix = TrafficPrefixOf(key);
  for (auto& [id, measurement] : measurements_) {
    auto& prefixes = measurement.prefixes;
    if (prefixes.size() == kMaxPrefixes) {
      for (const TrafficRow& kept : Heaviest(std::exchange(prefixes, {}), kMaxPrefixes / 8))
        prefixes.emplace(kept.name, kept);
    }
    TrafficRow& row = prefixes[ToAbsl(prefix)];
    row.name = prefix;
    row.requests += requests;
    row.bytes += bytes;
  }
}

}  // namespace keelson::server
