#include "cluster/setup/upgrade.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "client/keelson/upgrade.h"
#include "cluster/setup/replacer.h"
#include "cluster/setup/saved_packages.h"

namespace keelson::setup {
namespace {

absl::StatusOr<uint32_t> FormatOfStore(const client::Client& client) {
  constexpr uint32_t kLastWithoutFinalize = 6;
  const auto status = client::Upgrade(client.kv().core()).Status();
  if (absl::IsUnimplemented(status.status())) return kLastWithoutFinalize;
  if (!status.ok()) return status.status();
  return std::max(status->cluster_version, kLastWithoutFinalize);
}

absl::Status StoppedAt(const char* action, const Machine& machine, const std::string& package,
                       const absl::Status& cause) {
  if (cause.ok()) return cause;
  return absl::FailedPreconditionError(absl::StrCat("the ", action, " stopped at ", package, " on ",
                                                    machine.label(), ": ", cause.message()));
}

class Upgrader {
 public:
  Upgrader(const Context& context, const client::Client& client, const UpgradeRequest& request,
           const Replacer& replacer)
      : context_(context), client_(client), request_(request), replacer_(replacer) {}

  absl::StatusOr<std::vector<UpgradeStep>> Forward() {
    for (const Machine& machine : replacer_.fleet()) {
      const absl::Status status = request_.packages.CheckFor(machine.facts);
      if (status.ok()) continue;
      return absl::FailedPreconditionError(absl::StrCat(machine.label(), ": ", status.message()));
    }
    for (const char* const package : {kServerPackage, kAgentPackage, kClientPackage}) {
      for (const Machine& machine : replacer_.fleet())
        KEELSON_TRY(StoppedAt("upgrade", machine, package, InstallNew(machine, package)));
    }
    return steps_;
  }

  absl::StatusOr<Rollback> Back() {
    std::map<std::string, MachinePackages> machines;
    for (const Machine& machine : replacer_.fleet()) {
      KEELSON_TRY_VALUE(packages, ListPackages(machine));
      machines[machine.label()] = std::move(packages);
    }
    KEELSON_TRY_VALUE(format, FormatOfStore(client_));
    KEELSON_TRY_VALUE(plan, PlanRollback(machines, format));
    if (!request_.dry_run) KEELSON_TRY(Prepare(plan, machines));
    for (const RollbackPlan::Copy& copy : plan.copies)
      machines[copy.to].saved.push_back(copy.package);
    for (const char* const package : {kClientPackage, kAgentPackage, kServerPackage}) {
      for (const Machine& machine : replacer_.fleet()) {
        const SavedPackage* const saved = machines[machine.label()].Find(package, plan.version);
        if (saved == nullptr || !machine.facts.packages.contains(package)) continue;
        KEELSON_TRY(StoppedAt("rollback", machine, package, TakeBack(machine, *saved, format)));
      }
    }
    return Rollback{plan.version, steps_};
  }

 private:
  const Machine& MachineCalled(const std::string& label) const {
    return *std::ranges::find(replacer_.fleet(), label, &Machine::label);
  }

  absl::Status InstallNew(const Machine& machine, const std::string& package) {
    const auto installed = machine.facts.packages.find(package);
    if (installed == machine.facts.packages.end()) return absl::OkStatus();
    const std::string& version = request_.packages.version;
    if (installed->second != version)
      steps_.push_back({machine.label(), package, installed->second});
    if (request_.dry_run) return absl::OkStatus();

    KEELSON_TRY(replacer_.CheckMayRestart(machine, package));
    KEELSON_TRY_VALUE(format, FormatOfStore(client_));
    if (installed->second != version) KEELSON_TRY(SavePackage(machine, package, format));
    // An earlier kvctl has written an earlier version of the unit's drop-in.
    if (package == kServerPackage && machine.facts.enrolment)
      KEELSON_TRY(machine.Run({"hold_member"}));
    absl::Status status = request_.packages.Install(machine, {package}, context_.progress);
    if (status.ok()) status = replacer_.AwaitHealthy(machine, package, version);
    if (status.ok()) return status;

    const auto restored = RestoreAfterFailure(machine, package, format);
    if (!restored.ok()) {
      return absl::FailedPreconditionError(absl::StrCat(
          status.message(), "\nThe machine was not restored: ", restored.status().message()));
    }
    return absl::FailedPreconditionError(absl::StrCat(
        status.message(), "\n", machine.label(), " runs ", package, " ", *restored, " again.",
        steps_.size() > 1 ? " `kvctl upgrade --rollback` takes the earlier steps back." : ""));
  }

  // Returns the restored version. It needs no quorum, because the broken member may be the only
  // one.
  absl::StatusOr<std::string> RestoreAfterFailure(const Machine& machine,
                                                  const std::string& package,
                                                  uint32_t format) const {
    KEELSON_TRY_VALUE(packages, ListPackages(machine));
    const auto saved = std::ranges::find_if(packages.saved, [&](const SavedPackage& one) {
      return one.name == package && IsOlder(one.version, request_.packages.version);
    });
    if (saved == packages.saved.end() || saved->format < FormatOfStore(client_).value_or(format))
      return absl::FailedPreconditionError(
          "it has no former version that reads the store's format");
    KEELSON_TRY(InstallSaved(machine, *saved));
    // Otherwise this failed attempt would hide the upgrade before it from a rollback.
    KEELSON_TRY(machine.Run({"forget_saved", saved->file()}));
    return saved->version;
  }

  // Afterwards every machine has the planned version as its newest, so a repeated run chooses it.
  absl::Status Prepare(const RollbackPlan& plan,
                       const std::map<std::string, MachinePackages>& machines) const {
    for (const RollbackPlan::Copy& copy : plan.copies)
      KEELSON_TRY(CopyPackage(MachineCalled(copy.from), MachineCalled(copy.to), copy.package));
    for (const auto& [label, packages] : machines) {
      for (const SavedPackage& saved : packages.saved) {
        if (!IsOlder(plan.version, saved.version)) continue;
        KEELSON_TRY(MachineCalled(label).Run({"forget_saved", saved.file()}));
      }
    }
    return absl::OkStatus();
  }

  absl::Status TakeBack(const Machine& machine, const SavedPackage& saved, uint32_t format) {
    const std::string& installed = machine.facts.packages.at(saved.name);
    if (installed != saved.version) steps_.push_back({machine.label(), saved.name, installed});
    if (request_.dry_run) return absl::OkStatus();
    KEELSON_TRY(replacer_.CheckMayRestart(machine, saved.name));
    KEELSON_TRY_VALUE(present, FormatOfStore(client_));
    if (present > format)
      return absl::FailedPreconditionError("the upgrade was finalized meanwhile");
    return InstallSaved(machine, saved);
  }

  absl::Status InstallSaved(const Machine& machine, const SavedPackage& saved) const {
    context_.progress(
        absl::StrCat(machine.label(), ": returning to ", saved.name, " ", saved.version));
    KEELSON_TRY(machine.Run({"install_saved", saved.name, saved.version, saved.file()}));
    return replacer_.AwaitHealthy(machine, saved.name, saved.version);
  }

  const Context& context_;
  const client::Client& client_;
  const UpgradeRequest& request_;
  const Replacer& replacer_;
  std::vector<UpgradeStep> steps_;
};

}  // namespace

absl::StatusOr<std::vector<UpgradeStep>> Upgrade(const Context& context,
                                                 const client::Client& client,
                                                 const UpgradeRequest& request) {
  KEELSON_TRY_VALUE(replacer, Replacer::Open(context, client, request.destinations));
  return Upgrader(context, client, request, replacer).Forward();
}

absl::StatusOr<Rollback> RollBack(const Context& context, const client::Client& client,
                                  const UpgradeRequest& request) {
  KEELSON_TRY_VALUE(replacer, Replacer::Open(context, client, request.destinations));
  return Upgrader(context, client, request, replacer).Back();
}

}  // namespace keelson::setup
