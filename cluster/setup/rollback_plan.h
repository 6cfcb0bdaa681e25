// Chooses the version to which a cluster returns.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace keelson::setup {

// Without apt, the installed program reports its version. This stands for one that does not start.
inline constexpr char kBrokenVersion[] = "0";

// A package that an upgrade has replaced on a machine.
struct SavedPackage {
  std::string name = {};
  std::string version = {};
  uint32_t format = 0;    // The store's format version at that time. A finalize raises it.
  std::string kind = {};  // The architecture and the type of the file, such as "x86_64.deb".

  std::string file() const;
};

struct MachinePackages {
  std::string kind = {};
  std::vector<SavedPackage> saved = {};               // The newest first.
  std::map<std::string, std::string> installed = {};  // Versions, by package.

  // Reads the output of the step list_saved.
  static MachinePackages Parse(const std::string& output);
  const SavedPackage* Find(const std::string& name, const std::string& version) const;
  bool HasNewer(const std::string& name, const std::string& version) const;
};

struct RollbackPlan {
  // A machine that has joined since the upgrade gets the package from another one.
  struct Copy {
    std::string from = {};
    std::string to = {};
    SavedPackage package = {};
  };
  std::string version = {};
  std::vector<Copy> copies = {};
};

// Returns the newest saved version that all machines can get. A rollback keeps the saved files of
// that version, so a repeated one goes no further back. `format` is the store's present one.
// A `version` replaces this choice.
absl::StatusOr<RollbackPlan> PlanRollback(const std::map<std::string, MachinePackages>& machines,
                                          uint32_t format,
                                          const std::optional<std::string>& version = std::nullopt);

}  // namespace keelson::setup
