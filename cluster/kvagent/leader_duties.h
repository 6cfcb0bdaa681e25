// The controllers of schedules, events and routes, on the real clock and network.
#pragma once

#include "cluster/events/outage_reporter.h"
#include "cluster/ingress/dns_leader.h"
#include "cluster/ingress/entry_holder.h"
#include "cluster/ingress/leader.h"

namespace keelson::agent {

// Loop thread only. All but the outage reporter and the holder of entry addresses act only while
// this agent is the scheduler leader.
class LeaderDuties {
 public:
  // The constructor completes `outages` with its functions for the network.
  LeaderDuties(const Host::Parts& parts, Host& host, events::OutageReporter::Options outages,
               const client::TlsOptions& tls);

  void Start();

 private:
  events::OutageReporter::Options WithNetwork(events::OutageReporter::Options options,
                                              const client::TlsOptions& tls);

  const LeaderContext context_;
  const status::Observations& observations_;
  engine::Workers senders_;
  ingress::Leader ingress_;
  ingress::DnsLeader dns_;
  ingress::EntryHolder entries_;
  events::OutageReporter outages_;
  Scope scope_;
};

}  // namespace keelson::agent
