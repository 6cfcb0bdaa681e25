// Tests whether large messages reach the leader, once a forwarded write is overdue.
//
// A wrong MTU in this direction lets everything pass but the larger writes of this member's
// clients. The probe is a large proposal that the leader must refuse, as older versions do too.
//
// A follower whose probes are lost complains to all members, by sending them that refusal itself.
// The other followers then probe too. If a quorum complains, the fault is the leader's: it resigns.
#pragma once

#include <cstdint>
#include <map>

#include "raft/core.h"
#include "server/node/node_context.h"
#include "server/node/proposals.h"

namespace keelson::server {

// Loop thread only.
class ForwardProbe {
 public:
  // All three outlive it.
  ForwardProbe(NodeContext& context, raft::Core& core, const Proposals& proposals)
      : context_(context), core_(core), proposals_(proposals) {}

  // REQUIRES: the cluster has kForwardTermVersion. An older leader would append the probe.
  void Tick();
  void OnRefusal(raft::NodeId from);
  int64_t unanswered_ticks() const { return unanswered_ticks_; }

 private:
  void Complain();
  void ResignIfQuorumComplains();

  NodeContext& context_;
  raft::Core& core_;
  const Proposals& proposals_;
  raft::NodeId leader_;
  int64_t unanswered_ticks_ = 0;
  int64_t ticks_until_probe_ = 0;
  std::map<raft::NodeId, Instant> complaints_;  // recent ones about `leader_`
  Instant may_resign_at_{INT64_MIN};
};

}  // namespace keelson::server
