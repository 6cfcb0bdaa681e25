// The heaviest clients and prefixes, as `kvctl top` shows them.
#pragma once

#include <string>
#include <vector>

#include "base/json.h"
#include "client/keelson/traffic.h"
#include "kvctl/members/survey.h"

namespace keelson::kvctl {

class TopTraffic {
 public:
  // Measures all members that have responded, at the same time, for at most a second of `interval`.
  TopTraffic(const Invocation& invocation, const std::vector<MemberFacts>& members,
             absl::Duration interval);

  void AddToJson(const std::string& endpoint, JsonObject& member) const;
  void ShowTables(Invocation& invocation) const;

 private:
  struct Member {
    std::string name;
    std::string endpoint;
    absl::StatusOr<client::TrafficReport> report = client::TrafficReport();
  };

  int64_t PerSecond(uint64_t count) const;
  int64_t ReadPercent(const client::TrafficRow& row) const {
    return row.read_time * 100 / duration_;
  }

  const absl::Duration duration_;
  std::vector<Member> members_;
};

}  // namespace keelson::kvctl
