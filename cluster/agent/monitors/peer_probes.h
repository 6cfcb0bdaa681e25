// Pings other hosts through the containers' network, and reports the results. Which host is at
// fault is decided from the reports of all hosts: see model/host_health.h.
//
// Each host has a probe target, a network namespace on its containers' bridge. A host pings its own
// target first. If that fails, a failed ping of a peer would prove nothing, so none is reported.
// The target also queries the host's name server, as a container does.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/agent/agent_log.h"
#include "cluster/agent/monitors/sensors.h"
#include "cluster/agent/store/host_report.h"
#include "cluster/drivers/engine/workers.h"

namespace keelson::agent {

// The live hosts with a probe target that follow `host` in the order of names, eight at most.
std::vector<std::string> PeersToProbe(const model::ClusterView& view, const std::string& host);

// Turns the results of successive queries into the condition `dns`.
class DnsVerdict {
 public:
  // Returns nothing while the failures are too few to report.
  std::optional<absl::Status> Add(DnsResult result);

 private:
  int64_t failures_ = 0;  // since the last success
  int64_t blocked_ = 0;   // among them
};

// Loop thread only. It lives as long as the loop runs anything.
class PeerProbes {
 public:
  struct Parts {  // the references outlive it
    client::EventLoop loop;
    engine::Workers& workers;
    Sensors& sensors;
    const model::ClusterView& view;
    HostReport& report;
  };

  PeerProbes(const Parts& parts, std::string host, AgentLog log);

  void Start() { scope_.Spawn(ProbeForever()); }
  void SetSubnet(const HostSubnet& subnet) { subnet_ = subnet; }

 private:
  Background ProbeForever();
  client::Future<Done> ProbeOwnTarget(HostSubnet subnet);
  client::Future<Done> ProbePeers();
  client::Future<Done> ProbeDns(HostSubnet subnet);
  void ForgetDns();
  void Record(const std::string& peer, const PingTarget& target, PingResult result);
  void Publish(const std::string& address);

  const Parts parts_;
  const std::string host_;
  const AgentLog log_;
  std::optional<HostSubnet> subnet_;
  std::map<std::string, int> misses_;  // consecutive failed rounds, by peer
  std::map<std::string, model::Condition> peers_;
  client::EventLoop::Instant next_creation_ = -absl::InfiniteDuration();
  int failed_creations_ = 0;  // consecutive ones; each adds a second to the delay
  DnsVerdict dns_;
  Scope scope_;
};

}  // namespace keelson::agent
