#include "cluster/setup/outage_rollback.h"

#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "cluster/setup/inventory.h"
#include "cluster/setup/saved_packages.h"

namespace keelson::setup {
namespace {

absl::StatusOr<Fleet> ConnectInOutage(const Context& context, const client::Client& client,
                                      const std::vector<Destination>& destinations) {
  Fleet fleet = NamedMachines(destinations);
  if (fleet.empty()) fleet = ReadInventory(client, InventoryRead::kWithoutQuorum).value_or(Fleet());
  if (fleet.empty()) {
    return absl::FailedPreconditionError(
        "the store does not respond, so name all machines: kvctl upgrade --rollback USER@HOST...");
  }
  Connect(fleet, context.ssh, context.progress);

  std::set<std::string> clusters;
  for (Machine& machine : fleet) {
    if (!machine.ssh) {
      context.progress(absl::StrCat("Warning: ", machine.label(), ": ", machine.error.message()));
      continue;
    }
    machine.place = machine.facts.enrolment.value_or(Enrolment());
    clusters.insert(machine.place.cluster);
  }
  fleet.remove_if([](const Machine& machine) { return !machine.ssh; });
  if (clusters.size() == 1) return fleet;
  return absl::FailedPreconditionError(clusters.empty()
                                           ? "SSH reaches none of the machines"
                                           : "the machines belong to different clusters");
}

absl::Status CheckKvdRuns(const Machine& machine) {
  return machine.Run({"has_run_for", "kvd", "5"});
}

absl::Status AwaitQuorumOrUndo(const Context& context, const client::Client& client, Fleet& members,
                               const std::string& version) {
  const absl::Status quorum = context.Wait([&] { return client.cluster().List().status(); });
  if (quorum.ok()) return ForEach(members, [](Machine& one) { return one.Run({"end_trial"}); });

  const absl::Status runs =
      ForEach(members, [](Machine& one) { return WithLog(CheckKvdRuns(one), one, "kvd"); });
  if (runs.ok()) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the reachable members run version ", version, ", but the store still has no quorum (",
        quorum.message(),
        "); bring the other members back, or see `kvctl help cluster restore-quorum`"));
  }
  context.progress("Version " + version + " does not run, so the rollback is undone");
  KEELSON_TRY(ForEach(members, [](Machine& one) { return one.Run({"undo_trial"}); }));
  return absl::FailedPreconditionError(absl::StrCat("the members cannot return to ", version,
                                                    "; the upgrade may be finalized\n",
                                                    runs.message()));
}

}  // namespace

absl::StatusOr<Rollback> RollBackMembersInOutage(const Context& context,
                                                 const client::Client& client,
                                                 const UpgradeRequest& request,
                                                 const absl::Status& outage) {
  KEELSON_TRY_VALUE(fleet, ConnectInOutage(context, client, request.destinations));
  // If only this computer is cut off, a restart of all members would cause the outage.
  for (const Machine& machine : fleet) {
    KEELSON_TRY_VALUE(state, machine.Call({"quorum_state"}));
    if (absl::StrContains(state, "quorum") && CheckKvdRuns(machine).ok()) return outage;
  }
  KEELSON_TRY_VALUE(prepared, PrepareRollback(fleet, std::nullopt, request));
  const auto former_kvd = [&prepared](const Machine& machine) {
    return prepared.Find(machine, kServerPackage);
  };
  fleet.remove_if([&](const Machine& one) {
    return (one.facts.enrolment && !one.facts.has_secret) || former_kvd(one) == nullptr;
  });

  context.progress("The store has no quorum, so its members return first, and the agents later");
  Rollback rollback{.version = prepared.version};
  for (const Machine& machine : fleet) {
    const std::string& installed = machine.facts.packages.at(kServerPackage);
    if (installed != rollback.version)
      rollback.steps.push_back({machine.label(), kServerPackage, installed});
  }
  if (request.dry_run) return rollback;
  KEELSON_TRY(ForEach(fleet, [&](Machine& machine) {
    return machine.Run({"begin_trial", rollback.version, former_kvd(machine)->file()});
  }));
  KEELSON_TRY(AwaitQuorumOrUndo(context, client, fleet, rollback.version));
  context.progress("The store has a quorum again");
  return rollback;
}

}  // namespace keelson::setup
