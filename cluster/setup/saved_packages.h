// The former packages that each machine keeps, so that a rollback needs no files of the user.
#pragma once

#include <string>

#include "cluster/setup/fleet.h"
#include "cluster/setup/rollback_plan.h"

namespace keelson::setup {

absl::StatusOr<MachinePackages> ListPackages(const Machine& machine);

// Saves the installed version of the package, and keeps one older version.
absl::Status SavePackage(const Machine& machine, const std::string& name, uint32_t format);

absl::Status CopyPackage(const Machine& from, const Machine& to, const SavedPackage& package);

}  // namespace keelson::setup
