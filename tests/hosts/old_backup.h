// A store that comes back from a backup: what hosts and people have written since is gone.
//
//   keeps what the store has, now and then
//   Restore(): no host reaches the store --as long as a restore takes--> the store is as it was
//   --> hosts reach it, and it calls itself another cluster
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/keelson/client.h"
#include "tests/hosts/rules.h"
#include "tests/hosts/sim_host.h"

namespace keelson::sim {

class OldBackup {
 public:
  OldBackup(SimCluster& cluster, Rules& rules, std::vector<std::unique_ptr<SimHost>>& hosts);

  // Once in a simulation.
  void Restore();
  // The store will return to its present state, and not to a later one.
  void KeepNow();
  bool began() const { return step_ != Step::kNone; }
  bool is_under_way() const { return step_ == Step::kUnderWay; }

 private:
  enum class Step { kNone, kUnderWay, kDone };
  void KeepOften();
  void Write();
  void End();

  SimCluster& cluster_;
  Rules& rules_;
  std::vector<std::unique_ptr<SimHost>>& hosts_;
  const std::shared_ptr<AgentLoop> loop_;
  const client::Client client_;
  std::map<std::string, std::string> kept_;
  bool is_chosen_ = false;
  Step step_ = Step::kNone;
};

}  // namespace keelson::sim
