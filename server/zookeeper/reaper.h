// Finds the containers and the TTL nodes that are due, and proposes their deletion.
//
// Every member with a ZooKeeper port does so, because the leader may have none. The log checks each
// node again, so a second proposal does no harm.
#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "proto/keelson/zookeeper.pb.h"
#include "server/node/node.h"
#include "server/seams/beside.h"

namespace keelson::server::zookeeper {

// Loop thread only.
class Reaper {
 public:
  // `node` outlives it.
  Reaper(Node& node, Duration interval);
  ~Reaper() { node_.loop().Cancel(timer_); }

 private:
  void Step();
  // Reads the next slice of the index.
  absl::Status FindDue(v1::ZooKeeperEntry::Reap* due);
  void ScheduleNext();

  Node& node_;
  const Duration interval_;
  std::unique_ptr<storage::RangeCursor> cursor_;  // null between two passes
  Loop::TimerId timer_ = 0;
  Lifetime lifetime_;
};

}  // namespace keelson::server::zookeeper
