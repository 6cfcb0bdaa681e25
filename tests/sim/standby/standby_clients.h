// The load of a run with a standby: the clients of the other runs, at a lower rate, and a lock.
#pragma once

#include <cstdint>
#include <deque>

#include "tests/sim/clients.h"
#include "tests/sim/standby/lock_client.h"
#include "tests/sim/zookeeper_client.h"

namespace keelson::sim {

class StandbyClients {
 public:
  // Starts them. They call the members of `cluster.AnyMember()`.
  StandbyClients(SimCluster& cluster, const ModeRules& modes, bool with_zookeeper);
  void Stop();
  // Whether the watchers have seen everything, the named writes are decided, and the leases of
  // LeaseClient have ended.
  bool AreAtRest() const;
  void CheckAtEnd();
  uint64_t operations() const;

 private:
  std::deque<KvClient> kv_;
  std::deque<WatchClient> watches_;
  std::deque<LockClient> locks_;
  std::deque<ZooKeeperClient> zookeeper_;
  LockClient::LeasePtr lock_holder_;
  LeaseClient leases_;
  NamedWriter named_;
  FreshReader fresh_;
};

}  // namespace keelson::sim
