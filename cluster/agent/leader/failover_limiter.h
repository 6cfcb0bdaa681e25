// Limits the rate at which the containers of lost hosts are replaced, with a token bucket.
//
//   lost --a token is available--> released: its containers may start on other hosts
//    | no token: delayed until the bucket refills
//    | the host returns: no longer tracked
//
// If many hosts are lost at once, the cause is usually the network, and the hosts return with their
// containers. Replacing all of those containers would harm the rest of the cluster.
#pragma once

#include <set>
#include <string>

#include "client/keelson/event_loop.h"

namespace keelson::agent {

// One thread at a time.
class FailoverLimiter {
 public:
  using Instant = client::EventLoop::Instant;

  // `lost` are the hosts that are down and have allocations, out of `hosts` in total.
  // REQUIRES: `now` does not decrease.
  void Update(const std::set<std::string>& lost, size_t hosts, Instant now);

  // After an election in the store, live hosts may appear lost for a while.
  void OnStoreLeaderChange(Instant now);

  // The lost hosts whose containers must not be replaced yet.
  const std::set<std::string>& delayed() const { return delayed_; }

  // Explains the delay, for the log.
  std::string Reason(Instant now) const;

  // Returns the time until the next host can be released, if nothing else changes.
  absl::Duration TimeToNext(Instant now) const;

 private:
  size_t hosts_ = 0;
  std::set<std::string> released_;
  std::set<std::string> delayed_;
  double tokens_ = 0;
  double per_minute_ = 0;  // the refill rate, and the size of the bucket
  Instant refilled_at_ = -absl::InfiniteDuration();
  Instant grace_until_ = -absl::InfiniteDuration();
};

}  // namespace keelson::agent
