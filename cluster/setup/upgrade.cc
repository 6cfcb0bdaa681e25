#include "cluster/setup/upgrade.h"

#include <algorithm>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "client/keelson/upgrade.h"
#include "cluster/setup/capabilities.h"
#include "cluster/setup/change_lock.h"
#include "cluster/setup/outage_rollback.h"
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
    for (const Machine& machine : replacer_.fleet()) KEELSON_TRY(CompleteTools(machine));
    return steps_;
  }

  absl::StatusOr<Rollback> Back() {
    KEELSON_TRY_VALUE(format, FormatOfStore(client_));
    KEELSON_TRY_VALUE(prepared, PrepareRollback(replacer_.fleet(), format, request_));
    for (const auto& [machine, package] : OrderOfRollback()) {
      const SavedPackage* const saved = prepared.Find(*machine, package);
      if (saved == nullptr) continue;
      KEELSON_TRY(StoppedAt("rollback", *machine, package, TakeBack(*machine, *saved, format)));
    }
    return Rollback{prepared.version, steps_};
  }

 private:
  // A member that crashes comes before the agents, because the quorum may not last without it.
  std::vector<std::pair<const Machine*, std::string>> OrderOfRollback() const {
    std::vector<std::pair<const Machine*, std::string>> order;
    for (const char* const package : {kClientPackage, kAgentPackage, kServerPackage}) {
      for (const Machine& machine : replacer_.fleet()) order.emplace_back(&machine, package);
    }
    std::stable_partition(order.begin(), order.end(), [](const auto& step) {
      return step.second == kServerPackage && !step.first->Run({"has_run_for", "kvd", "5"}).ok();
    });
    return order;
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
    const absl::Cleanup finish = [&] { replacer_.Finish(machine, package); };
    absl::Status status = replacer_.Replace(machine, package, version, [&] {
      return request_.packages.Install(machine, {package}, context_.progress);
    });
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

  // The installation of the agent has brought the tools that do not depend on the engine.
  absl::Status CompleteTools(const Machine& machine) const {
    if (request_.dry_run || !machine.facts.packages.contains(kAgentPackage))
      return absl::OkStatus();
    KEELSON_TRY(machine.Run({"install_skopeo"}));
    return WarnOfMissingTools(machine, context_.progress);
  }

  // Returns the restored version. It needs no quorum: the broken member may be the only one.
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
    // The saved file stays. Otherwise a rollback would take back the upgrade before this one.
    KEELSON_TRY(InstallSaved(machine, *saved));
    return saved->version;
  }

  absl::Status TakeBack(const Machine& machine, const SavedPackage& saved, uint32_t format) {
    const std::string& installed = machine.facts.packages.at(saved.name);
    if (installed != saved.version) steps_.push_back({machine.label(), saved.name, installed});
    if (request_.dry_run) return absl::OkStatus();
    KEELSON_TRY(context_.Wait([&] { return replacer_.CheckMayRestart(machine, saved.name); }));
    KEELSON_TRY_VALUE(present, FormatOfStore(client_));
    if (present > format)
      return absl::FailedPreconditionError("the upgrade was finalized meanwhile");
    const absl::Cleanup finish = [&] { replacer_.Finish(machine, saved.name); };
    return InstallSaved(machine, saved);
  }

  absl::Status InstallSaved(const Machine& machine, const SavedPackage& saved) const {
    context_.progress(
        absl::StrCat(machine.label(), ": returning to ", saved.name, " ", saved.version));
    return replacer_.Replace(machine, saved.name, saved.version, [&] {
      return machine.Run({"install_saved", saved.name, saved.version, saved.file()});
    });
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
  std::optional<ChangeLock> lock;
  if (!request.dry_run) lock.emplace(context, client);
  KEELSON_TRY_VALUE(replacer, Replacer::Open(context, client, request.destinations));
  return Upgrader(context, client, request, replacer).Forward();
}

absl::StatusOr<Rollback> RollBack(const Context& context, const client::Client& client,
                                  const UpgradeRequest& request) {
  std::vector<UpgradeStep> earlier;
  const absl::Status store = client.cluster().List().status();
  if (absl::IsUnavailable(store) || absl::IsDeadlineExceeded(store)) {
    KEELSON_TRY_VALUE(members, RollBackMembersInOutage(context, client, request, store));
    if (request.dry_run) return members;
    earlier = std::move(members.steps);
  }
  std::optional<ChangeLock> lock;
  if (!request.dry_run) lock.emplace(context, client);
  KEELSON_TRY_VALUE(replacer, Replacer::Open(context, client, request.destinations));
  KEELSON_TRY_VALUE(rollback, Upgrader(context, client, request, replacer).Back());
  rollback.steps.insert(rollback.steps.begin(), earlier.begin(), earlier.end());
  return rollback;
}

}  // namespace keelson::setup
