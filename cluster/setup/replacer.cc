#include "cluster/setup/replacer.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "base/try.h"
#include "cluster/model/keys.h"
#include "cluster/setup/inventory.h"
#include "cluster/setup/packages.h"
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

absl::StatusOr<std::optional<int64_t>> LeaseOfHost(const client::Client& client,
                                                   const std::string& host) {
  KEELSON_TRY_VALUE(live, client.kv().Get(client::KeyRange::Key(model::LiveKey(host))));
  return live.kvs.empty() ? std::nullopt : std::optional(live.kvs.front().lease);
}

}  // namespace

absl::StatusOr<Replacer> Replacer::Open(const Context& context, const client::Client& client,
                                        const std::vector<Destination>& destinations) {
  KEELSON_TRY_VALUE(fleet, ReadInventory(client));
  fleet.remove_if([](const Machine& machine) { return machine.leaving; });
  if (!destinations.empty()) fleet = NamedMachines(destinations);
  if (fleet.empty()) {
    return absl::FailedPreconditionError(
        "`kvctl init` has not set up this cluster, so name its machines: kvctl upgrade "
        "USER@HOST...");
  }
  Connect(fleet, context.ssh, context.progress);
  KEELSON_TRY_VALUE(list, client.cluster().List());
  KEELSON_TRY_VALUE(view, ReadCurrentView(client));
  Replacer replacer(context, client);
  replacer.fleet_ = std::move(fleet);
  replacer.members_ = std::move(list.members);
  replacer.before_ = std::move(view);
  KEELSON_TRY(ForEach(replacer.fleet_, [&](Machine& one) { return replacer.Identify(one); }));
  replacer.WarnOfOthers();
  replacer.PutBrokenFirst();
  return replacer;
}

void Replacer::PutBrokenFirst() {
  std::set<const Machine*> broken;
  for (const Machine& machine : fleet_) {
    const client::Member* const member = MemberOf(machine);
    if ((member != nullptr && !CheckMember(client_, *member).ok()) ||
        (IsHost(machine) && !before_.IsLive(machine.label()))) {
      broken.insert(&machine);
    }
  }
  fleet_.sort(
      [&](const Machine& a, const Machine& b) { return broken.count(&a) > broken.count(&b); });
}

const client::Member* Replacer::MemberOf(const Machine& machine) const {
  for (const client::Member& member : members_) {
    if (IsAddressOf(member.peer_urls.at(0), machine)) return &member;
  }
  return nullptr;
}

absl::Status Replacer::Identify(Machine& machine) const {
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
  return absl::OkStatus();
}

void Replacer::WarnOfOthers() const {
  std::set<std::string> others;
  for (const auto& [name, host] : before_.hosts()) {
    if (std::ranges::count(fleet_, name, &Machine::label) == 0) others.insert(name);
  }
  for (const client::Member& member : members_) {
    const auto runs_it = [&](const Machine& one) { return MemberOf(one) == &member; };
    if (std::ranges::none_of(fleet_, runs_it)) others.insert(member.name);
  }
  for (const std::string& name : others)
    context_.progress("Warning: this upgrade leaves out " + name);
}

absl::Status Replacer::CheckMayRestart(const Machine& machine, const std::string& package) const {
  const client::Member* const member = package == kServerPackage ? MemberOf(machine) : nullptr;
  if (member == nullptr) return absl::OkStatus();
  // A member that does not run adds nothing to the quorum.
  if (!CheckMember(client_, *member).ok() &&
      !machine.Run({"has_run_for", "kvd", absl::StrCat(absl::ToInt64Seconds(kStableFor))}).ok())
    return absl::OkStatus();
  for (const client::Member& other : members_) {
    if (&other != member) KEELSON_TRY(CheckMember(client_, other));
  }
  return absl::OkStatus();
}

absl::Status Replacer::Replace(const Machine& machine, const std::string& package,
                               const std::string& version,
                               const std::function<absl::Status()>& install) const {
  if (package != kAgentPackage || !IsHost(machine)) {
    KEELSON_TRY(install());
    const client::Member* const member = package == kServerPackage ? MemberOf(machine) : nullptr;
    if (member == nullptr) return absl::OkStatus();
    return AwaitStable(machine, "kvd", [&] { return CheckMember(client_, *member); });
  }

  const std::string& host = machine.label();
  KEELSON_TRY_VALUE(former_process, machine.Call({"main_pid", "kvagent"}));
  // A failed read must not keep a machine from getting its former package back.
  const auto former_lease = LeaseOfHost(client_, host).value_or(std::nullopt);
  HoldLease(machine);
  KEELSON_TRY(install());
  return AwaitStable(machine, "kvagent", [&] {
    KEELSON_TRY_VALUE(process, machine.Call({"main_pid", "kvagent"}));
    KEELSON_TRY_VALUE(lease, LeaseOfHost(client_, host));
    // The held lease says nothing about a new agent.
    if (process != former_process && lease == former_lease)
      return absl::FailedPreconditionError("the agent of " + host + " does not report");
    return CheckAgent(host, version);
  });
}

// The locks of exclusive containers have another lease, which is not held. Such a container ends
// without its agent, and moves only once its host is lost, so that must not take long.
void Replacer::HoldLease(const Machine& machine) const {
  constexpr absl::Duration kInstallTime = absl::Minutes(5);
  const auto is_exclusive = [](const auto* task) {
    return task->second.allocation && task->second.allocation->spec->exclusive;
  };
  const absl::Duration limit = std::ranges::any_of(before_.TasksOn(machine.label()), is_exclusive)
                                   ? absl::Minutes(1)
                                   : kInstallTime + context_.timeout;
  std::vector<std::string> endpoints;
  for (const client::Member& member : members_)
    endpoints.insert(endpoints.end(), member.client_urls.begin(), member.client_urls.end());

  const absl::Status held =
      machine.Run({"hold_lease", model::LiveKey(machine.label()), absl::StrJoin(endpoints, ","),
                   absl::StrCat(absl::ToInt64Seconds(limit))});
  if (held.ok()) return;
  context_.progress(absl::StrCat("Warning: ", held.message(),
                                 "; the host counts as lost if its agent restarts slowly"));
}

void Replacer::Finish(const Machine& machine, const std::string& package) const {
  // After an error, the hold ends at its limit.
  if (package == kAgentPackage) machine.Run({"release_lease"}).IgnoreError();
}

absl::Status Replacer::AwaitStable(const Machine& machine, const std::string& unit,
                                   const std::function<absl::Status()>& check) const {
  KEELSON_TRY(machine.Run({"run_installed", unit}));
  const absl::Status status = context_.Wait([&] {
    KEELSON_TRY(check());
    return machine.Run({"has_run_for", unit, absl::StrCat(absl::ToInt64Seconds(kStableFor))});
  });
  if (status.ok()) context_.progress(absl::StrCat(machine.label(), ": ", unit, " is healthy"));
  return WithLog(status, machine, unit);
}

absl::Status Replacer::CheckAgent(const std::string& host, const std::string& version) const {
  KEELSON_TRY_VALUE(view, ReadCurrentView(client_));
  KEELSON_TRY(CheckHost(view, host));
  const auto& info = view.hosts().at(host).info;
  if (!info || info->version != version) {
    return absl::FailedPreconditionError(host + " has not reported the version " + version);
  }
  for (const auto& [app, records] : before_.apps()) {
    if (status::HealthOf(before_, app).degraded() || !status::HealthOf(view, app).degraded())
      continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "the application ", app.str(), " is no longer ready; see `kvctl ps -p ", app.str(), "`"));
  }
  return absl::OkStatus();
}

}  // namespace keelson::setup
