// What goes wrong with hosts, their engines and their ways, and with the store below them.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tests/hosts/old_backup.h"
#include "tests/hosts/sim_host.h"

namespace keelson::sim {

class HostFaults {
 public:
  using Hosts = std::vector<std::unique_ptr<SimHost>>;

  HostFaults(SimCluster& cluster, Hosts& hosts, OldBackup& backup);
  void Omit(const std::string& name) {
    std::erase_if(kinds_, [&name](const Fault& fault) { return fault.name == name; });
  }
  void Start() { NextSoon(); }
  // Everything works from now on.
  void HealEverything();
  uint64_t faults() const { return faults_; }

 private:
  struct Fault {
    std::string name;
    std::function<void(SimHost&, SimMember&)> strike;
  };
  void AddOfHosts();
  void AddOfEngines();
  void AddOfStore();
  void NextSoon();
  void Later(int64_t low_ms, int64_t high_ms, std::function<void()> task);

  SimCluster& cluster_;
  Hosts& hosts_;
  OldBackup& backup_;
  std::vector<Fault> kinds_;
  uint64_t faults_ = 0;
  bool stopped_ = false;
};

}  // namespace keelson::sim
