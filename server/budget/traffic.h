// Finds the heaviest clients and prefixes for `kvctl top`. Requests are counted only during a
// measurement, so they cost nothing at other times.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "server/budget/account.h"

namespace keelson::server {

// A client or a prefix during one measurement.
struct TrafficRow {
  std::string name = {};
  uint64_t requests = 0;
  uint64_t bytes = 0;  // In both directions.
  // Only clients have the rest.
  std::string user = {};
  uint64_t read_nanos = 0;
  uint64_t memory_bytes = 0;  // At the end.
};

// Each list begins with the heaviest row.
struct TrafficReport {
  std::vector<TrafficRow> clients;
  std::vector<TrafficRow> prefixes;
};

// Returns the first two directories of `key`, or the key itself if it is in no directory.
std::string_view TrafficPrefixOf(std::string_view key);

// Loop thread only.
class Traffic {
 public:
  enum class Id : uint64_t {};

  explicit Traffic(Ledger& ledger) : ledger_(ledger) {}

  Id Begin();
  TrafficReport End(Id id, size_t max_rows);
  size_t measurements() const { return measurements_.size(); }
  bool is_measured() const { return !measurements_.empty(); }

  // `user` and `key` are empty if the request has none.
  void AddRequest(const AccountPtr& account, std::string_view user, std::string_view key,
                  size_t bytes);
  void AddResponse(std::string_view key, size_t bytes) { AddToPrefix(key, 0, bytes); }

 private:
  struct Client {
    AccountPtr account;
    TrafficRow row;  // `bytes` and `read_nanos` are the account's counters at the beginning.
  };
  struct Measurement {
    std::map<uint64_t, Client> clients;
    absl::flat_hash_map<std::string, TrafficRow> prefixes;
  };

  std::vector<AccountPtr> OpenAccounts() const;
  void AddToPrefix(std::string_view key, uint64_t requests, size_t bytes);

  Ledger& ledger_;
  uint64_t last_id_ = 0;
  std::map<Id, Measurement> measurements_;
};

}  // namespace keelson::server
