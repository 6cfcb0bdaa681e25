// One of the two clusters, and the network between kvctl and its members.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "proto/keelson/follow.pb.h"
#include "tests/sim/cluster.h"

namespace keelson::sim {

struct Site {
  SimCluster& cluster;
  std::string name;

  Duration latency{};        // at most, in each direction
  uint64_t lost_one_in = 0;  // of requests, and of responses
  uint64_t late_one_in = 0;  // of requests, which then take up to kVeryLate
  int cuts = 0;              // Nothing passes while there is one.
  static constexpr Duration kVeryLate = std::chrono::seconds(4);

  // The newest record that any member has applied. ModeRules sets it.
  v1::FollowRecord record = {};

  v1::FollowMode mode() const { return record.mode(); }
  bool is_primary() const { return mode() == v1::FOLLOW_PRIMARY; }
  std::vector<SimMember*> members() const {
    std::vector<SimMember*> all;
    for (const auto& member : cluster.members()) all.push_back(member.get());
    return all;
  }
};

}  // namespace keelson::sim
