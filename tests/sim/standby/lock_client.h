// Competes for a lock, which is a key with a lease. It renews the lease over several streams at
// once, which stay open while their clusters are fenced.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <memory>

#include "tests/sim/standby/mode_rules.h"

namespace keelson::sim {

class LockClient {
 public:
  // What the client knows of one of its leases.
  struct Lease {
    int64_t id = 0;
    Instant until;  // It lives at least so long.
  };
  using LeasePtr = std::shared_ptr<Lease>;

  // All clients share `holder`: the lease that got the lock last.
  LockClient(SimCluster& cluster, const ModeRules& modes, int number, LeasePtr& holder)
      : cluster_(cluster), modes_(modes), number_(number), holder_(holder) {}
  void Start() { Tick(); }
  void Stop() { stopped_ = true; }

 private:
  struct Renewal {
    LeasePtr lease;
    Instant asked;
    uint64_t epoch = 0;  // of the member's site, at that time
  };
  struct Renewer {
    SimMember* member = nullptr;
    uint64_t member_starts = 0;
    std::shared_ptr<FakeCall> call;
    std::shared_ptr<std::deque<Renewal>> pending;
  };

  void Tick();
  void Grant();
  void Acquire();
  void OnAcquired(const LeasePtr& lease);
  void GiveUp();
  void Renew(Renewer& renewer);
  void Connect(Renewer& renewer);
  void OnRenewed(const Site& site, const Renewal& renewal, int64_t ttl);
  Instant now() const { return cluster_.world().now(); }

  SimCluster& cluster_;
  const ModeRules& modes_;
  const int number_;
  LeasePtr& holder_;
  LeasePtr lease_;  // may be null
  std::array<Renewer, 3> renewers_;
  uint64_t values_ = 0;
  bool stopped_ = false;
};

}  // namespace keelson::sim
