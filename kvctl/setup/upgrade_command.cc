// upgrade: installs a later version over SSH, takes it back, or finalizes it.
#include <ostream>

#include "absl/strings/str_cat.h"
#include "base/json.h"
#include "cluster/setup/upgrade.h"
#include "kvctl/members/finalize.h"
#include "kvctl/setup/session.h"

namespace keelson::kvctl {
namespace {

void ShowReplaced(Invocation& invocation, const char* field, const std::string& version,
                  const std::vector<setup::UpgradeStep>& steps) {
  Answer answer{.columns = {"MACHINE", "PACKAGE", "FROM", "TO"}};
  JsonArray array;
  for (const auto& [machine, package, former] : steps) {
    answer.rows.push_back({machine, package, former, version});
    absl::StrAppend(&answer.plain, machine, " ", package, "\n");
    array.Raw(
        JsonObject().Text("machine", machine).Text("package", package).Text("from", former).Done());
  }
  answer.json = JsonObject().Text("version", version).Raw(field, array.Done()).Done();
  invocation.writer().Show(answer);
  invocation.err() << (invocation.flags().Bool("dry-run")
                           ? "Nothing was changed"
                           : "These machines have version " + version)
                   << ".\n";
}

ExitCode RunUpgradeRollback(Invocation& invocation, const setup::UpgradeRequest& request) {
  if (invocation.flags().Given("packages"))
    return invocation.Misused(
        "--rollback takes no --packages, because the machines have saved theirs");
  const auto rollback = setup::RollBack(SetupContextOf(invocation), invocation.client(), request);
  if (!rollback.ok()) return ReportSetupFailure(invocation, rollback.status());
  ShowReplaced(invocation, "rolled_back", rollback->version, rollback->steps);
  return kOk;
}

ExitCode RunUpgrade(Invocation& invocation) {
  const ParsedFlags& flags = invocation.flags();
  if (flags.Bool("finalize") && flags.Bool("rollback"))
    return invocation.Misused("pass either --finalize or --rollback");
  if (flags.Given("to") && !flags.Bool("rollback"))
    return invocation.Misused("--to needs --rollback");
  if (flags.Bool("finalize")) {
    if (flags.arguments().empty() && !flags.Given("packages") && !flags.Given("ssh-option") &&
        !flags.Given("wait-timeout")) {
      return RunFinalize(invocation);
    }
    return invocation.Misused(
        "--finalize installs nothing, so it takes no machine, --packages, --ssh-option or "
        "--wait-timeout; run it after the upgrade");
  }
  const auto destinations = ReadDestinations(flags);
  if (!destinations.ok()) return invocation.Misused(std::string(destinations.status().message()));
  setup::UpgradeRequest request{.destinations = *destinations, .dry_run = flags.Bool("dry-run")};
  if (flags.Given("to")) request.rollback_to = flags.String("to");
  if (flags.Bool("rollback")) return RunUpgradeRollback(invocation, request);

  const auto packages = setup::Packages::Find(flags.String("packages"));
  if (!packages.ok()) return invocation.Misused(std::string(packages.status().message()));
  request.packages = *packages;
  const auto steps = setup::Upgrade(SetupContextOf(invocation), invocation.client(), request);
  if (!steps.ok()) return ReportSetupFailure(invocation, steps.status());
  ShowReplaced(invocation, "upgraded", packages->version, *steps);
  if (const auto held = FindHeldUpgrade(invocation.client()))
    invocation.err() << "Note: " << held->evidence << ". " << held->advice << "\n";
  return kOk;
}

}  // namespace

Command UpgradeCommand() {
  return {
      .name = "upgrade",
      .arguments = "[MACHINE...]",
      .summary = "Install a later version of Keelson, machine by machine",
      .details =
          R"(The command upgrades the members of the store and then the agents, over SSH. It stops at the first
one that does not become healthy, and gives that one its former version back. A later run continues
there. Containers keep running. Name the machines if the cluster was set up by hand.

The machines save their former packages, and the store keeps writing the former formats, so
--rollback can take the upgrade back, even without a quorum. --finalize ends this period, and cannot
be undone. It needs no SSH, and refuses unless all members are upgraded and healthy.
)",
      .examples = R"(  kvctl upgrade --packages ~/Downloads
  kvctl upgrade root@10.0.0.1 root@10.0.0.2 root@10.0.0.3
  kvctl upgrade --rollback
  kvctl upgrade --finalize
)",
      .flags = PackageFlags({{"finalize", FlagSpec::Kind::kBool, "",
                              "Switch to the new formats, and give up the way back", "false"},
                             {"rollback", FlagSpec::Kind::kBool, "",
                              "Return to the version before the last upgrade", "false"},
                             {"to", FlagSpec::Kind::kString, "VERSION",
                              "With --rollback, return to this saved version instead"}}),
      .max_arguments = -1,
      .default_output = OutputFormat::kTable,
      .run = RunUpgrade};
}

}  // namespace keelson::kvctl
