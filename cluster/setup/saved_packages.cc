#include "cluster/setup/saved_packages.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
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

const Machine& MachineWithLabel(const Fleet& fleet, const std::string& label) {
  return *std::ranges::find(fleet, label, &Machine::label);
}

// Returns apt's reason, or an empty text. `packages` includes the copies that the machine will get.
absl::StatusOr<std::string> WhyUnsatisfiable(const Fleet& fleet, const RollbackPlan& plan,
                                             const std::string& label,
                                             const MachinePackages& packages) {
  std::vector<std::string> needed;
  for (const auto& [name, installed] : packages.installed) {
    const SavedPackage* const saved = packages.Find(name, plan.version);
    if (saved == nullptr || installed == plan.version) continue;
    const auto copy = std::ranges::find_if(plan.copies, [&](const RollbackPlan::Copy& one) {
      return one.to == label && one.package.name == saved->name;
    });
    const Machine& holder = MachineWithLabel(fleet, copy == plan.copies.end() ? label : copy->from);
    KEELSON_TRY_VALUE(dependencies, holder.Call({"dependencies_of_saved", saved->file()}));
    if (!dependencies.empty()) needed.push_back(std::move(dependencies));
  }
  if (needed.empty()) return std::string();
  return MachineWithLabel(fleet, label).Call({"why_unsatisfiable", absl::StrJoin(needed, ", ")});
}

// A machine that has joined since, or has got a new system, may lack the former libraries.
absl::Status CheckRollbackInstalls(const Fleet& fleet, const RollbackPlan& plan,
                                   const std::map<std::string, MachinePackages>& machines) {
  std::string refusals;
  for (const auto& [label, packages] : machines) {
    KEELSON_TRY_VALUE(reason, WhyUnsatisfiable(fleet, plan, label, packages));
    if (reason.empty()) continue;
    absl::StrAppend(&refusals, label, " cannot install the dependencies of version ", plan.version,
                    ": ", reason, "\n");
  }
  if (refusals.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      refusals +
      "Check the package sources with `apt-get update` there. To leave a machine at its version, "
      "name the other machines: kvctl upgrade --rollback USER@HOST...");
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
  for (const RollbackPlan::Copy& copy : plan.copies)
    machines[copy.to].saved.push_back(copy.package);
  KEELSON_TRY(CheckRollbackInstalls(fleet, plan, machines));
  if (request.dry_run) return PreparedRollback{plan.version, machines};

  for (const RollbackPlan::Copy& copy : plan.copies) {
    KEELSON_TRY(CopyPackage(MachineWithLabel(fleet, copy.from), MachineWithLabel(fleet, copy.to),
                            copy.package));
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
