// Measures the health of the store and of its members from one host.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "client/keelson/client.h"
#include "cluster/agent/background.h"
#include "cluster/status/problem.h"

namespace keelson::events {

// A member's /metrics.
struct MemberPage {
  status::Metrics metrics = {};
  std::optional<absl::Duration> clock_ahead = {};
};
using ReadMemberPage = std::function<client::Future<MemberPage>(const std::string& client_url)>;

struct StoreProbe {
  struct Member {
    client::Member listed = {};
    absl::StatusOr<client::MemberStatus> response = absl::UnavailableError("it has never started");
    MemberPage page = {};  // The last one that could be read.
  };
  absl::Status read = {};            // Of a read that needs a quorum.
  absl::Status write = {};           // A write is tried only during the alarm NOSPACE.
  std::vector<Member> members = {};  // Those of the last list that a member has sent.
  bool access_control = false;

  int64_t CountResponses() const;
};

// Probes every five seconds while `is_wanted` returns true. `client` and `view` outlive it.
// It calls `read_page`, which may be empty, once a minute for each member.
agent::Background RunStoreProbes(const client::Client& client, const model::ClusterView& view,
                                 std::string host, std::function<bool()> is_wanted,
                                 ReadMemberPage read_page,
                                 std::function<void(const StoreProbe&)> report);

// `host` has made the probe, and `before` is the result of its previous one.
status::Observations ObservationsOf(const StoreProbe& probe, const std::string& host,
                                    const status::Observations& before, model::Millis now);

}  // namespace keelson::events
