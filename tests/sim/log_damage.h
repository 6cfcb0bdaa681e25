// Flips bits in the logs of stopped members or truncates them, and starts them again.
//
// Every committed entry keeps an intact copy: members are damaged in different entries, no repair
// is under way, and no disk is lost meanwhile. A member that refuses to start gets its bits back.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/sim/cluster.h"

namespace keelson::sim {

// Whether a member, running or not, still lacks entries of its damaged log.
bool SomeLogIsUnderRepair(SimCluster& cluster);
// Whether such a member has lost the end of its log, so that it does not vote.
bool SomeLogHasLostItsEnd(SimCluster& cluster);
// Whether a log is under repair, and all running peers lack entries that this member has compacted.
bool StoreHasLastIntactCopy(SimCluster& cluster, SimMember& member);
// Whether only `victim` and the member with the damaged store hold some committed entries.
bool HasLastIntactCopy(SimCluster& cluster, SimMember& victim);
// Whether the cluster has stopped as docs/store/repair.md requires: the only copy of an entry that
// may record a voter's disk is damaged, and the intact members are a quorum only with that voter.
bool StoppedForDamagedDiskRecord(SimCluster& cluster);

class LogDamage {
 public:
  explicit LogDamage(SimCluster& cluster) : cluster_(cluster) {}

  // Does nothing unless the other members could do without each of `victims`.
  void Strike(const std::vector<SimMember*>& victims);
  // Truncates a file of the log. Also does nothing while the membership changes.
  void Truncate(SimMember& victim);

 private:
  // One write of the log, with the entries after `prev` up to `last`.
  struct Group {
    std::string path;
    uint64_t offset = 0;
    uint64_t bytes = 0;
    uint64_t number = 0;
    uint64_t prev = 0;
    uint64_t last = 0;
  };

  bool MayStrike(SimMember& victim);
  // Returns the groups with entries, the newest first.
  static std::vector<Group> GroupsOf(SimMember& member);
  void FlipAndStart(SimMember& member, const Group& group, uint64_t flips);

  SimCluster& cluster_;
};

}  // namespace keelson::sim
