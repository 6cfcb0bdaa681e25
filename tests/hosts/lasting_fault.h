// One fault that lasts, in a cluster that is otherwise calm. Only then is it certain what the hosts
// have had the time to measure, and what the scheduler has had the time to do:
//
// - The fault is reported.
// - A task counts as ready only if its container runs and the other hosts can reach it.
// - Containers that cannot serve are replaced, and no other container moves.
// - A broken or full host gets no new container.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

#include "cluster/control/context.h"
#include "tests/hosts/host_faults.h"
#include "tests/hosts/problem_rules.h"

namespace keelson::sim {

class LastingFault {
 public:
  // All outlive it. REQUIRES: at least three hosts.
  LastingFault(SimCluster& cluster, const Rules& rules, HostFaults::Hosts& hosts);

  // Deploys two applications, causes a fault, checks the rules, and ends the fault.
  void Run(const ProblemRules& problems);

 private:
  enum class Kind { kEngineStops, kLiveRestore, kDiskFull, kIsolation, kOneLink, kAllLinks };

  void Deploy();
  template <typename Result>
  void Finish(client::Future<Result> request);
  void SetFault(bool on);
  bool IsCut(const SimHost& one, const SimHost& other) const;
  bool MakesVictimUnfit() const { return kind_ != Kind::kOneLink && kind_ != Kind::kAllLinks; }
  bool StopsVictimsService() const {
    return kind_ == Kind::kEngineStops || kind_ == Kind::kIsolation;
  }
  SimHost& HostNamed(const std::string& name) const;
  // Of the application without data.
  std::set<model::TaskId> Allocations() const;
  size_t Serving() const;
  void CheckReadiness() const;
  void CheckMoves(const std::set<model::TaskId>& before) const;
  void CheckNewWork();

  SimCluster& cluster_;
  const Rules& rules_;
  HostFaults::Hosts& hosts_;
  const std::shared_ptr<AgentLoop> loop_;
  const client::Client client_;
  const control::Context context_;
  Kind kind_ = Kind::kEngineStops;
  SimHost* victim_ = nullptr;
  SimHost* partner_ = nullptr;  // the other end of kOneLink
};

}  // namespace keelson::sim
