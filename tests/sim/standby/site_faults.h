// The faults of one site: its processes, its own network, and its link to kvctl. No disk fails.
#pragma once

#include <cstdint>

#include "tests/sim/standby/site.h"

namespace keelson::sim {

class SiteFaults {
 public:
  explicit SiteFaults(Site& site) : site_(site), cluster_(site.cluster) {}

  void Start();
  // Also heals everything.
  void Stop();
  // One member, or all of them.
  void Strike();
  void CutLink();
  // A follower hears its leader late, and so still forwards writes behind a fence.
  void DelayFollower();
  uint64_t count() const { return count_; }

 private:
  void Next(uint64_t run);
  void End(SimMember& member);
  void Pause(SimMember& member);
  void Isolate(SimMember& member);
  SimMember& Any();
  Duration UpTo(int64_t ms);

  Site& site_;
  SimCluster& cluster_;
  uint64_t run_ = 0;  // counts the calls of Start and Stop
  int64_t max_gap_ms_ = 0;
  uint64_t count_ = 0;
};

}  // namespace keelson::sim
