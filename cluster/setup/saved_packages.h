// The former packages that each machine keeps, so that a rollback needs no files of the user.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "cluster/setup/fleet.h"
#include "cluster/setup/rollback_plan.h"
#include "cluster/setup/upgrade.h"

namespace keelson::setup {

absl::StatusOr<MachinePackages> ListPackages(const Machine& machine);

// Saves the installed version of the package, and keeps one older version.
absl::Status SavePackage(const Machine& machine, const std::string& name, uint32_t format);

struct PreparedRollback {
  std::string version = {};
  std::map<std::string, MachinePackages> machines = {};  // By their labels.

  // Returns null if the rollback leaves this package of the machine alone.
  const SavedPackage* Find(const Machine& machine, const std::string& name) const;
};

// Chooses the version, and makes it the newest saved one on every machine, so that a repeated run
// chooses it too. `format` is the store's present one, if that is known.
absl::StatusOr<PreparedRollback> PrepareRollback(const Fleet& fleet, std::optional<uint32_t> format,
                                                 const UpgradeRequest& request);

}  // namespace keelson::setup
