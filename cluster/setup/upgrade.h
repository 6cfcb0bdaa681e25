// Installs a later version: on the members one by one, and then on the agents one by one.
// A rollback takes the opposite order.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/setup/packages.h"
#include "cluster/setup/store.h"

namespace keelson::setup {

struct UpgradeRequest {
  std::vector<Destination> destinations = {};  // If empty, the machines that kvctl has set up.
  Packages packages = {};
  bool dry_run = false;
  std::optional<std::string> rollback_to = {};  // By default, the version before the last upgrade.
};

struct UpgradeStep {
  std::string machine = {};
  std::string package = {};
  std::string former_version = {};
};

// Blocks, and stops at the first machine that does not become healthy. That machine gets its former
// package back. Returns the replaced packages. A repeated call continues.
absl::StatusOr<std::vector<UpgradeStep>> Upgrade(const Context& context,
                                                 const client::Client& client,
                                                 const UpgradeRequest& request);

struct Rollback {
  std::string version = {};
  std::vector<UpgradeStep> steps = {};
};

// Installs the packages that Upgrade has saved on the machines, so `request` needs none. Refuses
// after a finalize. Needs no quorum. Blocks. A repeated call continues.
absl::StatusOr<Rollback> RollBack(const Context& context, const client::Client& client,
                                  const UpgradeRequest& request);

}  // namespace keelson::setup
