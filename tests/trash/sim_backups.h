// Gives simulated hosts the product's backups and restores, with a repository in memory.
#pragma once

#include <map>
#include <string>

#include "cluster/backup/catalog.h"
#include "tests/trash/written_data.h"

namespace keelson::sim {

class SimBackups {
 public:
  // For the agents that start from now on. All outlive the world's events.
  SimBackups(SimCluster& cluster, const SimMirrors::Hosts& hosts, WrittenData& data);

 private:
  class Extension;

  SimCluster& cluster_;
  WrittenData& data_;
  backup::Catalog catalog_;
  std::map<std::string, int64_t> contents_;  // By snapshot.
};

}  // namespace keelson::sim
