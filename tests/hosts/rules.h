// What must hold of containers whatever happens, and what has to come about once it is quiet.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <utility>

#include "cluster/model/cluster_view.h"
#include "tests/hosts/address_rules.h"
#include "tests/sim/cluster.h"

namespace keelson::sim {

class Rules {
 public:
  explicit Rules(SimCluster& cluster) : cluster_(cluster) {}

  // Changes that a member of the store applied. Each revision counts once.
  void OnApplied(std::span<const storage::Change> changes);

  // An agent is about to stop or remove a container that runs.
  void CheckMayEnd(const std::string& host, const std::string& allocation) const;

  // What the store says now; and the same as pairs, without those on a lease.
  const model::ClusterView& truth() const { return truth_; }
  const std::map<std::string, std::string>& pairs() const { return pairs_; }

  // What the store forgets in between nobody wants to end.
  void BeginRestore() { restoring_ = restored_ = true; }
  void EndRestore() { restoring_ = false; }
  bool was_restored() const { return restored_; }

  [[noreturn]] void Broken(const std::string& what) const { cluster_.truth().Violated(what); }

 private:
  void Count(const model::RecordKey& key, bool deleted);
  void CheckRevision(const std::set<model::TaskId>& changed);
  void CheckAddresses();
  void CheckPorts(const model::Allocation& allocation) const;
  void CheckImageVolumes(const model::Allocation& allocation) const;
  void CheckNewVolumes(const model::Allocation& allocation);
  void CheckCapacity(const std::string& host) const;

  SimCluster& cluster_;
  model::ClusterView truth_;
  AddressRules addresses_;
  std::map<std::string, std::string> pairs_;
  int64_t revision_ = 0;
  bool restoring_ = false;
  bool restored_ =
      false;  // Orphans may then have a port that the backup gives to another application.
  // Of each allocation what never changes; and those that were once not to run.
  std::map<model::TaskId, std::string> made_of_;
  std::set<model::TaskId> unwanted_;
  std::set<std::pair<std::string, int64_t>> granted_;  // volumes and their new generations
};

}  // namespace keelson::sim
