#include "cluster/setup/saved_packages.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "cluster/model/digest.h"
#include "cluster/setup/packages.h"

namespace keelson::setup {
namespace {

absl::Status CopyPackage(const Machine& from, const Machine& to, const SavedPackage& package) {
  std::string content;
  for (int number = 0;; ++number) {
    KEELSON_TRY_VALUE(encoded, from.Call({"read_saved", package.file(), absl::StrCat(number)}));
    if (encoded.empty()) break;
    std::string part;
    if (!absl::Base64Unescape(encoded, &part))
      return absl::FailedPreconditionError(from.label() + ": cannot read " + package.file());
    content += part;
  }
  return to.Call({"receive_saved", package.file(), model::HexDigest(content)}, content).status();
}

// A machine that has joined since may run a system that lacks the former version's libraries.
absl::Status CheckCopyInstalls(const Machine& from, const Machine& to,
                               const SavedPackage& package) {
  KEELSON_TRY_VALUE(needed, from.Call({"dependencies_of_saved", package.file()}));
  if (needed.empty()) return absl::OkStatus();
  KEELSON_TRY_VALUE(satisfiable, to.Call({"can_satisfy", needed}));
  if (satisfiable == "yes") return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      to.label(), " cannot install the dependencies of ", package.name, " ", package.version,
      ". To leave it at its version, name the other machines: kvctl upgrade --rollback "
      "USER@HOST..."));
}

}  // namespace

absl::StatusOr<MachinePackages> ListPackages(const Machine& machine) {
  KEELSON_TRY_VALUE(output, machine.Call({"list_saved"}));
  MachinePackages packages = MachinePackages::Parse(output);
  packages.installed = machine.facts.packages;
  return packages;
}

absl::Status SavePackage(const Machine& machine, const std::string& name, uint32_t format) {
  KEELSON_TRY_VALUE(before, ListPackages(machine));
  const SavedPackage package{name, before.installed.at(name), format, before.kind};
  if (package.version == kBrokenVersion) return absl::OkStatus();
  // After an interrupted installation, the installed files may be of two versions.
  const SavedPackage* const earlier = before.Find(name, package.version);
  if (earlier == nullptr || earlier->format != format)
    KEELSON_TRY(machine.Run({"save_package", name, package.version, package.file()}));
  bool has_older = false;
  for (const SavedPackage& other : before.saved) {
    if (other.name != name || other.file() == package.file()) continue;
    if (IsOlder(other.version, package.version) && !std::exchange(has_older, true)) continue;
    KEELSON_TRY(machine.Run({"forget_saved", other.file()}));
  }
  return absl::OkStatus();
}

const SavedPackage* PreparedRollback::Find(const Machine& machine, const std::string& name) const {
  const MachinePackages& packages = machines.at(machine.label());
  return packages.installed.contains(name) ? packages.Find(name, version) : nullptr;
}

absl::StatusOr<PreparedRollback> PrepareRollback(const Fleet& fleet, std::optional<uint32_t> format,
                                                 const UpgradeRequest& request) {
  std::map<std::string, MachinePackages> machines;
  uint32_t last_format = 0;
  for (const Machine& machine : fleet) {
    KEELSON_TRY_VALUE(packages, ListPackages(machine));
    for (const SavedPackage& one : packages.saved) last_format = std::max(last_format, one.format);
    machines[machine.label()] = std::move(packages);
  }
  KEELSON_TRY_VALUE(plan,
                    PlanRollback(machines, format.value_or(last_format), request.rollback_to));
  const auto named = [&fleet](const std::string& label) -> const Machine& {
    return *std::ranges::find(fleet, label, &Machine::label);
  };
  for (const RollbackPlan::Copy& copy : plan.copies) {
    KEELSON_TRY(CheckCopyInstalls(named(copy.from), named(copy.to), copy.package));
    machines[copy.to].saved.push_back(copy.package);
  }
  if (request.dry_run) return PreparedRollback{plan.version, machines};

  for (const RollbackPlan::Copy& copy : plan.copies) {
    KEELSON_TRY(CopyPackage(named(copy.from), named(copy.to), copy.package));
  }
  for (const Machine& machine : fleet) {
    for (const SavedPackage& saved : machines[machine.label()].saved) {
      if (IsOlder(plan.version, saved.version))
        KEELSON_TRY(machine.Run({"forget_saved", saved.file()}));
    }
  }
  return PreparedRollback{plan.version, machines};
}

}  // namespace keelson::setup
