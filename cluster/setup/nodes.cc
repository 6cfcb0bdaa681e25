#include "cluster/setup/nodes.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "cluster/model/tunnel.h"
#include "cluster/setup/agents.h"
#include "cluster/setup/capabilities.h"
#include "cluster/setup/change_lock.h"
#include "cluster/setup/firewall.h"
#include "cluster/setup/inventory.h"
#include "cluster/setup/preflight.h"
#include "cluster/setup/reachability.h"

namespace keelson::setup {
namespace {

Nodes NodesOf(const Fleet& fleet, const Members& members) {
  Nodes nodes;
  for (const Machine& one : fleet) {
    if (one.leaving) continue;
    nodes.push_back(
        {one.place.name, one.place.address.Text(), one.destination.ssh, members.Includes(one)});
  }
  std::ranges::sort(nodes, {}, &Node::name);
  return nodes;
}

// No member that works is removed before the user and the agents know the remaining ones.
absl::StatusOr<Store> Reconcile(const Context& context, const client::Client& client,
                                const Fleet& fleet, Members& members) {
  KEELSON_TRY(ChooseRoute(context, fleet));
  KEELSON_TRY(members.Grow(client));
  KEELSON_TRY(context.save_endpoints(members.endpoints()));
  KEELSON_TRY_VALUE(store, OpenStore(context, members.endpoints()));
  KEELSON_TRY(ReconcileAgents(context, *store, fleet, members));
  KEELSON_TRY(members.Shrink(*store));
  return store;
}

// A join under the name of a user, or of a host that was set up by hand, would lock that one out.
absl::Status RefuseTakenNames(const client::Client& client, const Fleet& fleet) {
  KEELSON_TRY_VALUE(identities, client.authority().List());
  KEELSON_TRY_VALUE(recorded, ReadInventory(client));
  for (const client::JoinedIdentity& identity : identities) {
    const auto has_name = [&](const Machine& one) { return one.place.name == identity.name; };
    const auto machine = std::ranges::find_if(fleet, has_name);
    if (machine == fleet.end() || machine->facts.enrolment ||
        std::ranges::any_of(recorded, has_name))
      continue;
    return absl::FailedPreconditionError(
        absl::StrCat("the name ", identity.name, " is taken (role ", identity.role,
                     "); choose another one with NAME=", machine->destination.ssh));
  }
  return absl::OkStatus();
}

absl::Status CheckMembersOfNamed(const Context& context, const client::Client& client,
                                 const Fleet& fleet) {
  KEELSON_TRY_VALUE(list, client.cluster().List());
  for (const client::Member& member : list.members) {
    const absl::Status health = CheckMember(client, member);
    if (health.ok()) continue;
    const auto machine = std::ranges::find(fleet, member.name, &Machine::label);
    if (machine == fleet.end() || !machine->named) {
      context.progress(absl::StrCat("Warning: ", health.message()));
      continue;
    }
    KEELSON_TRY(machine->Run({"start_member"}));
    KEELSON_TRY(
        WithLog(context.Wait([&] { return CheckMember(client, member); }), *machine, "kvd"));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status Enrol(const Machine& machine) {
  const Enrolment& place = machine.place;
  return machine.Run(
      {"enrol", place.cluster, place.name, place.address.Text(), place.network.Text()});
}

absl::StatusOr<Nodes> ReconcileNodes(const Context& context, const client::Client& client,
                                     Fleet& fleet) {
  KEELSON_TRY_VALUE(members, Members::Plan(context, client, fleet));
  KEELSON_TRY(Reconcile(context, client, fleet, members).status());
  return NodesOf(fleet, members);
}

absl::Status InstallNamed(const Context& context, Fleet& fleet, const Packages& packages) {
  return ForEach(fleet, [&](Machine& machine) {
    if (!machine.named) return absl::OkStatus();
    KEELSON_TRY(machine.Run({"hold_member"}));
    KEELSON_TRY(packages.Install(machine, {kServerPackage, kAgentPackage, kClientPackage},
                                 context.progress));
    KEELSON_TRY(machine.Run({"start_engine"}));
    return machine.Run({"install_skopeo"});
  });
}

absl::StatusOr<Nodes> JoinNamed(const Context& context, const client::Client& client, Fleet& fleet,
                                const JoinRequest& request) {
  KEELSON_TRY(RefuseTakenNames(client, fleet));
  KEELSON_TRY_VALUE(members, Members::Plan(context, client, fleet));
  if (request.dry_run) return NodesOf(fleet, members);
  KEELSON_TRY(InstallNamed(context, fleet, request.packages));
  for (Machine& machine : fleet) {
    if (!machine.named) continue;
    KEELSON_TRY(WarnOfMissingTools(machine, context.progress));
    KEELSON_TRY(Enrol(machine));
    machine.facts.enrolment = machine.place;
    KEELSON_TRY(RecordMachine(client, machine));
  }
  // From here on, `node rm` knows the machines, and deletes their rules.
  if (request.settings.open_firewall) KEELSON_TRY(OpenFirewalls(fleet, context.progress));
  KEELSON_TRY_VALUE(store, Reconcile(context, client, fleet, members));
  KEELSON_TRY(CheckMembersOfNamed(context, *store, fleet));
  KEELSON_TRY(LabelPublicAddresses(context, *store, fleet));
  return NodesOf(fleet, members);
}

absl::StatusOr<Nodes> AddNodes(const Context& context, const client::Client& client,
                               const JoinRequest& request) {
  std::optional<ChangeLock> lock;
  if (!request.dry_run) lock.emplace(context, client);
  KEELSON_TRY_VALUE(fleet, ReadInventory(client));
  if (fleet.empty()) {
    return absl::FailedPreconditionError(
        "`kvctl init` has not set up this cluster; `kvagent --help` explains how a host joins by "
        "hand");
  }
  KEELSON_TRY_VALUE(view, ReadCurrentView(client));
  if (request.settings.behind_nat && model::TunnelModeOf(view) != model::TunnelMode::kOn) {
    return absl::FailedPreconditionError(
        "a host behind NAT needs the tunnel; run `kvctl tunnel enable` first");
  }
  fleet.splice(fleet.end(), NamedMachines(request.destinations));
  Connect(fleet, context.ssh, context.progress);
  KEELSON_TRY(Preflight(fleet, request.settings, request.packages, context.progress,
                        [&] { return RefuseTakenNames(client, fleet); }));
  return JoinNamed(context, client, fleet, request);
}

absl::StatusOr<Nodes> RemoveNode(const Context& context, const client::Client& client,
                                 const std::string& name,
                                 const std::function<absl::Status()>& remove_host) {
  const ChangeLock lock(context, client);
  KEELSON_TRY_VALUE(fleet, ReadInventory(client));
  const auto found = std::ranges::find(fleet, name, &Machine::label);
  if (found == fleet.end())
    return absl::FailedPreconditionError(name + " has been removed meanwhile");
  Machine& machine = *found;
  machine.leaving = true;
  Connect(fleet, context.ssh, context.progress);
  KEELSON_TRY_VALUE(members, Members::Plan(context, client, fleet));
  KEELSON_TRY(RecordMachine(client, machine));
  if (machine.ssh) KEELSON_TRY(machine.Run({"stop_agent"}));
  KEELSON_TRY(remove_host());
  KEELSON_TRY_VALUE(store, Reconcile(context, client, fleet, members));
  if (const absl::Status left = machine.Run({"leave"}); !left.ok()) {
    context.progress(absl::StrCat("Warning: ", left.message(),
                                  ". The machine keeps its containers and its data. If it was a "
                                  "member, its disk may still hold the cluster's secret."));
  }
  KEELSON_TRY(ForgetMachine(*store, machine));
  CloseFirewalls(fleet, machine, context.progress);
  return NodesOf(fleet, members);
}

}  // namespace keelson::setup
