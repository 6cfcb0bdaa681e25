// A simulated store, hosts that can mirror, and a user.
#pragma once

#include <memory>
#include <string>

#include "cluster/control/deploy/deploy.h"
#include "tests/mirror/sim_mirrors.h"

namespace keelson::sim {

struct MirroredCluster {
  // The agents start when time first passes.
  MirroredCluster(uint64_t seed, int host_count, size_t members = 3);

  // `db` has the volume APP_rows, and `queue` has a volume of its image.
  static control::DeployRequest Request(const std::string& app, int version = 1);
  SimHost& Host(const std::string& name) const { return *hosts.at(std::stoul(name.substr(1)) - 1); }

  SimCluster cluster;
  Rules rules;
  SimMirrors::Hosts hosts;
  SimMirrors mirrors;
  const std::shared_ptr<AgentLoop> loop;
  const client::Client user;
  const control::Context context;
};

}  // namespace keelson::sim
