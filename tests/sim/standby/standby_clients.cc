#include "tests/sim/standby/standby_clients.h"

#include <algorithm>
#include <chrono>

namespace keelson::sim {

StandbyClients::StandbyClients(SimCluster& cluster, const ModeRules& modes, bool with_zookeeper)
    : leases_(cluster, 0), named_(cluster, 1), fresh_(cluster) {
  for (int i = 0; i < 3; ++i) {
    KvHabits habits =
        i < 2 ? KvHabits::DrawWriter(cluster.dice()) : KvHabits::DrawReader(cluster.dice());
    habits.pause += std::chrono::milliseconds(100);
    habits.compact = 0;  // The operator compacts, so that the standby can keep up.
    kv_.emplace_back(cluster, i, habits).Start();
  }
  watches_.emplace_back(cluster, "k", "l").Start();
  watches_.emplace_back(cluster, "lease/", "lock0").Start();
  for (int i = 0; i < 2; ++i) locks_.emplace_back(cluster, modes, i, lock_holder_).Start();
  for (int i = 0; with_zookeeper && i < ZooKeeperClient::kClients; ++i)
    zookeeper_.emplace_back(cluster, i).Start();
  leases_.Start();
  named_.Start();
  fresh_.Start();
}

void StandbyClients::Stop() {
  for (KvClient& client : kv_) client.Stop();
  for (LockClient& client : locks_) client.Stop();
  for (ZooKeeperClient& client : zookeeper_) client.Stop();
  leases_.Stop();
  named_.Stop();
  fresh_.Stop();
}

bool StandbyClients::AreAtRest() const {
  return named_.settled() && std::ranges::all_of(watches_, &WatchClient::CaughtUp) &&
         leases_.AllEnded();
}

void StandbyClients::CheckAtEnd() {
  leases_.CheckAtEnd();
  for (const ZooKeeperClient& client : zookeeper_) client.CheckAtEnd();
}

uint64_t StandbyClients::operations() const {
  uint64_t sum = 0;
  for (const KvClient& client : kv_) sum += client.operations();
  return sum;
}

}  // namespace keelson::sim
