#include "cluster/setup/rollback_plan.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "cluster/setup/packages.h"

namespace keelson::setup {
namespace {

constexpr char kOldestRollback[] = "0.1.1090";

// Of one version, the server's latest save comes first: only it shows which format kvd has read.
bool IsSavedLater(const SavedPackage& a, const SavedPackage& b) {
  if (a.version != b.version) return IsOlder(b.version, a.version);
  return std::pair(a.name == kServerPackage, a.format) >
         std::pair(b.name == kServerPackage, b.format);
}

absl::StatusOr<RollbackPlan> PlanReturnTo(const SavedPackage& target,
                                          const std::map<std::string, MachinePackages>& machines,
                                          uint32_t format) {
  const std::string& version = target.version;
  if (IsOlder(version, kOldestRollback) || target.format < format) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the upgrade from ", version, " is finalized: that version cannot read the store's format ",
        format, ". To return to it, restore a backup from before the upgrade"));
  }
  RollbackPlan plan{.version = version};
  for (const auto& [machine, packages] : machines) {
    const std::string& kind = packages.kind;
    for (const char* const name : {kServerPackage, kAgentPackage, kClientPackage}) {
      if (!packages.HasNewer(name, version) || packages.Find(name, version) != nullptr) continue;
      const auto source = std::ranges::find_if(machines, [&](const auto& other) {
        return other.second.kind == kind && other.second.Find(name, version) != nullptr;
      });
      if (source != machines.end()) {
        plan.copies.push_back({source->first, machine, *source->second.Find(name, version)});
      } else if (std::string_view(name) != kClientPackage) {  // A newer kvctl does no harm.
        return absl::FailedPreconditionError(
            absl::StrCat(machine, ": no machine of its kind (", kind, ") has saved ", name, " ",
                         version, "; install that version there by hand, or name the others"));
      }
    }
  }
  return plan;
}

}  // namespace

std::string SavedPackage::file() const {
  return absl::StrCat(name, "_", version, "_", format, "_", kind);
}

MachinePackages MachinePackages::Parse(const std::string& output) {
  MachinePackages packages{.kind = output.substr(0, output.find('\n'))};
  for (const absl::string_view line : absl::StrSplit(output, '\n')) {
    const std::vector<std::string> parts = absl::StrSplit(line, absl::MaxSplits('_', 3));
    uint32_t format = 0;
    if (parts.size() == 4 && parts[3] == packages.kind && absl::SimpleAtoi(parts[2], &format))
      packages.saved.push_back({parts[0], parts[1], format, parts[3]});
  }
  std::ranges::sort(packages.saved, IsSavedLater);
  return packages;
}

const SavedPackage* MachinePackages::Find(const std::string& name,
                                          const std::string& version) const {
  const auto found = std::ranges::find_if(
      saved, [&](const SavedPackage& one) { return one.name == name && one.version == version; });
  return found == saved.end() ? nullptr : &*found;
}

bool MachinePackages::HasNewer(const std::string& name, const std::string& version) const {
  const auto found = installed.find(name);
  return found != installed.end() &&
         (found->second == kBrokenVersion || IsOlder(version, found->second));
}

absl::StatusOr<RollbackPlan> PlanRollback(const std::map<std::string, MachinePackages>& machines,
                                          uint32_t format,
                                          const std::optional<std::string>& version) {
  std::vector<SavedPackage> targets;
  for (const auto& [machine, packages] : machines)
    targets.insert(targets.end(), packages.saved.begin(), packages.saved.end());
  std::erase_if(targets, [](const SavedPackage& one) { return one.name == kClientPackage; });
  if (targets.empty()) {
    return absl::FailedPreconditionError(
        "there is no upgrade to roll back: `kvctl upgrade` has saved no former version on these "
        "machines");
  }
  std::ranges::sort(targets, IsSavedLater);
  const auto same_version = [](const auto& a, const auto& b) { return a.version == b.version; };
  targets.erase(std::unique(targets.begin(), targets.end(), same_version), targets.end());
  if (version) {
    const auto named = std::ranges::find(targets, *version, &SavedPackage::version);
    if (named != targets.end()) return PlanReturnTo(*named, machines, format);
    const auto version_of = [](std::string* out, const SavedPackage& one) { *out += one.version; };
    return absl::FailedPreconditionError(absl::StrCat("--to ", *version,
                                                      ": the machines have saved only ",
                                                      absl::StrJoin(targets, ", ", version_of)));
  }

  // If an upgrade has stopped halfway and a later one has followed, no agent has had its version.
  absl::Status first_refusal;
  for (const SavedPackage& target : targets) {
    auto plan = PlanReturnTo(target, machines, format);
    if (plan.ok()) return plan;
    first_refusal.Update(plan.status());
  }
  return first_refusal;
}

}  // namespace keelson::setup
