// Keelson's packages and tarballs on the user's computer, and their way to a machine.
#pragma once

#include <string>
#include <vector>

#include "cluster/setup/fleet.h"

namespace keelson::setup {

inline constexpr char kServerPackage[] = "keelson-server";
inline constexpr char kAgentPackage[] = "keelson-agent";
inline constexpr char kClientPackage[] = "keelson-client";

// Compares versions such as 0.1.950 and 0.1.1200.
bool IsOlder(const std::string& version, const std::string& other);

struct Packages {
  std::string directory = {};
  std::string version = {};

  // Chooses the newest version in the directory.
  static absl::StatusOr<Packages> Find(const std::string& directory);

  // Fails if a file for the machine is missing, or if the machine has a later version.
  absl::Status CheckFor(const Facts& facts) const;

  // Uploads and installs those of the packages that the machine lacks in this version.
  absl::Status Install(const Machine& machine, const std::vector<std::string>& names,
                       const Progress& progress) const;
};

}  // namespace keelson::setup
