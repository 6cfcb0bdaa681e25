// Renews the lease of one session, and knows whether the member may still talk to its client.
//
// A client trusts its session for two thirds of the timeout after the last message that it has
// received. The lease lasts more than the timeout from the moment at which a confirmed renewal was
// requested. So the member may send only during the first third after that moment.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "absl/status/status.h"
#include "server/node/node.h"
#include "server/seams/beside.h"

namespace keelson::server::zookeeper {

// Loop thread only.
class Renewal {
 public:
  // Called after each renewal. NotFound: the session has ended.
  using Done = std::function<void(const absl::Status&)>;

  // `granted_after` is a value of Loop::BootNanos before which the lease was not granted yet.
  Renewal(Node& node, int64_t session, Duration timeout, std::optional<uint64_t> granted_after,
          Done done);
  ~Renewal() { node_.loop().Cancel(timer_); }

  // The session lasts for its timeout from now on.
  void OnRequest();
  // Makes sure that the response can leave, if the member has a quorum.
  void OnResponse();
  // Covers the last requests of a client that has gone.
  void OnDisconnect();

  bool is_fresh() const { return confirmed_ && AgeOf(*confirmed_) < timeout_ / 3; }

 private:
  Duration AgeOf(uint64_t moment) const;
  // The least time between two renewals.
  Duration pause() const;
  void Schedule();
  void Ask();
  void OnAnswer(const absl::Status& status, const LeaseWord& word);

  Node& node_;
  const int64_t session_;
  const Duration timeout_;
  const Done done_;
  std::optional<uint64_t> confirmed_;  // when the last confirmed renewal was requested
  std::optional<uint64_t> asking_;     // when the open one was
  bool has_uncovered_request_ = false;
  Loop::TimerId timer_ = 0;
  Lifetime lifetime_;
};

// The TTL of a session's lease.
int64_t LeaseSecondsOf(Duration timeout, Duration election_timeout);

}  // namespace keelson::server::zookeeper
