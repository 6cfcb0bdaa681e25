#include "cluster/setup/upgrade.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/try.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/setup/inventory.h"
#include "cluster/status/app_health.h"

namespace keelson::setup {
namespace {

// A program that crashes soon after its start must not pass as healthy.
constexpr absl::Duration kStableFor = absl::Seconds(5);

bool IsAddressOf(const std::string& url, const Machine& machine) {
  return absl::StrContains(url, "//" + machine.facts.hostname + ":") ||
         absl::StrContains(url, "//" + machine.facts.hostname + ".") ||
         std::ranges::any_of(machine.facts.addresses, [&url](net::Ipv4 address) {
           return absl::StrContains(url, "//" + address.Text() + ":");
         });
}

class Upgrader {
 public:
  Upgrader(const Context& context, const client::Client& client, const UpgradeRequest& request,
           std::vector<client::Member> members, model::ClusterView view)
      : context_(context),
        client_(client),
        request_(request),
        members_(std::move(members)),
        before_(std::move(view)) {}

  absl::StatusOr<std::vector<UpgradeStep>> Run(Fleet& fleet) {
    KEELSON_TRY(ForEach(fleet, [this](Machine& machine) { return Identify(machine); }));
    WarnOfOthers(fleet);
    std::set<const Machine*> broken;
    for (const Machine& machine : fleet) {
      const client::Member* const member = MemberOf(machine);
      if ((member != nullptr && !CheckMember(client_, *member).ok()) ||
          (IsHost(machine) && !before_.IsLive(machine.label()))) {
        broken.insert(&machine);
      }
    }
    // The new version may be the repair of a machine that an earlier upgrade has broken.
    fleet.sort(
        [&](const Machine& a, const Machine& b) { return broken.count(&a) > broken.count(&b); });
    for (const char* const package : {kServerPackage, kAgentPackage, kClientPackage}) {
      for (const Machine& machine : fleet) {
        const absl::Status status = Replace(machine, package);
        if (status.ok()) continue;
        return absl::FailedPreconditionError(absl::StrCat(
            "the upgrade stopped at ", package, " on ", machine.label(), ": ", status.message()));
      }
    }
    return steps_;
  }

 private:
  const client::Member* MemberOf(const Machine& machine) const {
    for (const client::Member& member : members_) {
      if (IsAddressOf(member.peer_urls.at(0), machine)) return &member;
    }
    return nullptr;
  }

  bool IsHost(const Machine& machine) const { return before_.hosts().contains(machine.place.name); }

  absl::Status Identify(Machine& machine) const {
    const auto refusal = [&machine](absl::string_view text) {
      return absl::FailedPreconditionError(absl::StrCat(machine.label(), ": ", text));
    };
    if (!machine.ssh)
      return refusal(
          absl::StrCat(machine.error.message(), " (to leave it out, name the other machines)"));
    // Machines behind NAT may share an address, so a machine that knows its name keeps it.
    const std::optional<Enrolment>& enrolment = machine.facts.enrolment;
    for (const auto& [name, host] : before_.hosts()) {
      if (enrolment && enrolment->name != name) continue;
      if (host.info && IsAddressOf("//" + host.info->address + ":", machine))
        machine.place.name = name;
    }
    const bool member = MemberOf(machine) != nullptr;
    if (!member && !IsHost(machine)) return refusal("the machine does not belong to this cluster");
    if ((member && !machine.facts.packages.contains(kServerPackage)) ||
        (IsHost(machine) && !machine.facts.packages.contains(kAgentPackage))) {
      return refusal("Keelson was not installed from its packages there, so upgrade it by hand");
    }
    const absl::Status status = request_.packages.CheckFor(machine.facts);
    return status.ok() ? status : refusal(status.message());
  }

  void WarnOfOthers(const Fleet& fleet) const {
    std::set<std::string> others;
    for (const auto& [name, host] : before_.hosts()) {
      if (std::ranges::count(fleet, name, &Machine::label) == 0) others.insert(name);
    }
    for (const client::Member& member : members_) {
      const auto runs_it = [&](const Machine& one) { return MemberOf(one) == &member; };
      if (std::ranges::none_of(fleet, runs_it)) others.insert(member.name);
    }
    for (const std::string& name : others)
      context_.progress("Warning: this upgrade leaves out " + name);
  }

  absl::Status Replace(const Machine& machine, const std::string& package) {
    const auto installed = machine.facts.packages.find(package);
    if (installed == machine.facts.packages.end()) return absl::OkStatus();
    if (installed->second != request_.packages.version) {
      steps_.push_back({machine.label(), package, installed->second});
    }
    if (request_.dry_run) return absl::OkStatus();
    const client::Member* const member = package == kServerPackage ? MemberOf(machine) : nullptr;
    for (const client::Member& other : members_) {
      if (member != nullptr && &other != member) KEELSON_TRY(CheckMember(client_, other));
    }
    KEELSON_TRY(request_.packages.Install(machine, {package}, context_.progress));
    if (member != nullptr)
      return AwaitStable(machine, "kvd", [&] { return CheckMember(client_, *member); });
    if (package != kAgentPackage || !IsHost(machine)) return absl::OkStatus();
    return AwaitStable(machine, "kvagent", [&] { return CheckAgent(machine.label()); });
  }

  absl::Status AwaitStable(const Machine& machine, const std::string& unit,
                           const std::function<absl::Status()>& check) const {
    KEELSON_TRY(machine.Run({"run_installed", unit}));
    const absl::Status status = context_.Wait([&] {
      KEELSON_TRY(check());
      return machine.Run({"has_run_for", unit, absl::StrCat(absl::ToInt64Seconds(kStableFor))});
    });
    if (status.ok()) context_.progress(absl::StrCat(machine.label(), ": ", unit, " is healthy"));
    return WithLog(status, machine, unit);
  }

  absl::Status CheckAgent(const std::string& host) const {
    KEELSON_TRY_VALUE(view, ReadCurrentView(client_));
    KEELSON_TRY(CheckHost(view, host));
    const auto& info = view.hosts().at(host).info;
    if (!info || info->version != request_.packages.version) {
      return absl::FailedPreconditionError(host + " has not reported the new version");
    }
    for (const auto& [app, records] : before_.apps()) {
      if (status::HealthOf(before_, app).degraded() || !status::HealthOf(view, app).degraded())
        continue;
      return absl::FailedPreconditionError(absl::StrCat(
          "the application ", app.str(), " is no longer ready; see `kvctl ps -p ", app.str(), "`"));
    }
    return absl::OkStatus();
  }

  const Context& context_;
  const client::Client& client_;
  const UpgradeRequest& request_;
  const std::vector<client::Member> members_;
  const model::ClusterView before_;
  std::vector<UpgradeStep> steps_;
};

}  // namespace

absl::StatusOr<std::vector<UpgradeStep>> Upgrade(const Context& context,
                                                 const client::Client& client,
                                                 const UpgradeRequest& request) {
  KEELSON_TRY_VALUE(fleet, ReadInventory(client));
  fleet.remove_if([](const Machine& machine) { return machine.leaving; });
  if (!request.destinations.empty()) fleet = NamedMachines(request.destinations);
  if (fleet.empty()) {
    return absl::FailedPreconditionError(
        "`kvctl init` has not set up this cluster, so name its machines: kvctl upgrade "
        "USER@HOST...");
  }
  Connect(fleet, context.ssh, context.progress);
  KEELSON_TRY_VALUE(list, client.cluster().List());
  KEELSON_TRY_VALUE(view, ReadCurrentView(client));
  return Upgrader(context, client, request, std::move(list.members), std::move(view)).Run(fleet);
}

}  // namespace keelson::setup
