// The controllers of schedules, events and routes, on the real clock and network.
#pragma once

#include "cluster/ingress/leader.h"

namespace keelson::agent {

// Loop thread only. They act while this agent is the scheduler leader.
class LeaderDuties {
 public:
  explicit LeaderDuties(const LeaderContext& context)
      : context_(context), senders_(client::EventLoop(context.client)), ingress_(context) {}

  void Start();

 private:
  const LeaderContext context_;
  engine::Workers senders_;
  ingress::Leader ingress_;
  Scope scope_;
};

}  // namespace keelson::agent
