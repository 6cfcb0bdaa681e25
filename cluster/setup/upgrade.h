// Installs a later version: on the members one by one, and then on the agents one by one.
#pragma once

#include <string>
#include <vector>

#include "cluster/setup/packages.h"
#include "cluster/setup/store.h"

namespace keelson::setup {

struct UpgradeRequest {
  std::vector<Destination> destinations = {};  // If empty, the machines that kvctl has set up.
  Packages packages = {};
  bool dry_run = false;
};

struct UpgradeStep {
  std::string machine = {};
  std::string package = {};
  std::string former_version = {};
};

// Blocks, and stops at the first machine that does not become healthy. Returns the replaced
// packages. A repeated call continues with the machine that is not healthy.
absl::StatusOr<std::vector<UpgradeStep>> Upgrade(const Context& context,
                                                 const client::Client& client,
                                                 const UpgradeRequest& request);

}  // namespace keelson::setup
