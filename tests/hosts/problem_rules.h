// Compares status::ProblemsOf with the containers that the engines really run:
//
// - A service that has not served for a minute has a problem.
// - A healed cluster has none.
//
// While faults follow each other, a report may pause: a host that returns has its former records
// for a moment. Every minute of an outage must then contain a report. In a calm cluster the report
// must last.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "cluster/status/problem.h"
#include "tests/hosts/host_faults.h"

namespace keelson::sim {

class ProblemRules {
 public:
  // Checks every simulated second from now on. All arguments outlive it.
  ProblemRules(SimCluster& cluster, const Rules& rules, const HostFaults::Hosts& hosts);

  // REQUIRES: no fault has begun or ended for a minute.
  void CheckCalm() const;
  // Lets time pass until every problem without a cause has ended. REQUIRES: all faults have ended.
  void AwaitHealed();

 private:
  // Seconds without a quorum do not count, since no host can report anything in them.
  struct Outage {
    int seconds = 0;
    int unreported = 0;  // The seconds since the service last had a problem.
  };
  struct Replicas {
    int64_t wanted = 0;
    int64_t serving = 0;
    int64_t crashing = 0;
  };

  void CheckEverySecond();
  bool HasQuorum() const;
  std::map<model::ServiceId, Replicas> CountReplicas() const;
  status::Problems CurrentProblems() const;
  bool HasCause(const status::Problem& problem) const;
  bool LacksVolume(const std::string& host_name) const;
  void CheckReported(int max_unreported) const;
  std::string Evidence() const;

  SimCluster& cluster_;
  const Rules& rules_;
  const HostFaults::Hosts& hosts_;
  std::map<model::ServiceId, Outage> outages_;
};

}  // namespace keelson::sim
