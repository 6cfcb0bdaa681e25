// doctor: adds the conditions of the hosts to the checks of the store.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/hosts/hosts.h"
#include "cluster/control/hosts/tunnel.h"
#include "cluster/control/volumes/volumes.h"
#include "cluster/registry/catalog.h"
#include "cluster/registry/layouts.h"
#include "kvctl/apps/backup_output.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/copies_output.h"
#include "kvctl/apps/display.h"
#include "kvctl/apps/edge_output.h"
#include "kvctl/apps/session.h"
#include "kvctl/members/doctor.h"

namespace keelson::kvctl {
namespace {

Finding FindingOf(const std::string& host, const model::HostProblem& problem) {
  using Kind = model::HostProblem::Kind;
  const auto failure = [&](const char* check, const char* advice) {
    return Finding{Finding::Level::kFailure, check, host,
                   WithAge(absl::StrCat(host, " ", problem.message), problem.since), advice};
  };
  switch (problem.kind) {
    case Kind::kEngine:
      return failure("host engine", "Start Docker on the host: `systemctl start docker`.");
    case Kind::kNetwork:
      return failure("host network", "Read the agent's log: `journalctl -u kvagent`.");
    case Kind::kDisk:
      return failure("host disk", "Free space on the host; `docker system df` shows its use.");
    case Kind::kPorts:
      return failure("host ports", "Stop the program that holds the port, or publish another one.");
    case Kind::kIsolated:
    case Kind::kPeer:
      break;
  }
  return failure("host network", "Check the firewalls and the MTU on and between the hosts.");
}

void AddMissingVolumes(const control::Context& context, std::vector<Finding>* findings) {
  const auto copies = control::ListVolumes(context).Get();
  if (!copies.ok()) return;
  for (const control::VolumeCopy& copy : *copies) {
    if (copy.state == model::VolumeCopy::State::kValid && copy.host_is_lost && copy.record &&
        !copy.record->mirror && !copy.record->owner.is_global()) {
      findings->push_back(
          {Finding::Level::kWarning, "volumes", copy.host,
           absl::StrCat("the only copy of ", copy.name, " is on this lost host"),
           absl::StrCat(
               "Bring the host back, or continue from a backup with `kvctl volume restore -p ",
               copy.record->owner.app().str(), " ", copy.name, "`.")});
    }
    if (copy.state != model::VolumeCopy::State::kMissing) continue;
    findings->push_back(
        {Finding::Level::kFailure, "volumes", copy.host,
         absl::StrCat("the valid copy of ", copy.name, " is missing from ", copy.host),
         "Bring the host or its disk back, restore a backup with `kvctl volume restore`, or give "
         "the data up with `kvctl volume rm`."});
  }
}

void AddTunnelFindings(const control::Context& context, std::vector<Finding>* findings) {
  const auto view = control::ReadCluster(context).Get();
  if (!view.ok()) return;
  const control::TunnelState state = control::TunnelStateOf(*view);
  const bool is_on = state.mode == model::TunnelMode::kOn;
  if (state.mode == model::TunnelMode::kPreparing) {
    findings->push_back({Finding::Level::kWarning, "tunnel", "",
                         "the switch to the tunnel is unfinished, so traffic is not encrypted",
                         "Run `kvctl tunnel enable` again, or `kvctl tunnel disable`."});
  }
  for (const std::string& problem : state.problems) {
    findings->push_back({is_on ? Finding::Level::kFailure : Finding::Level::kWarning, "tunnel", "",
                         problem, "`kvctl tunnel status` lists all hosts."});
  }
}

void AddLinkFindings(const model::ClusterView& view, std::vector<Finding>* findings) {
  std::set<std::pair<std::string, std::string>> links;  // From a service to a name.
  for (const auto& [id, task] : view.tasks()) {
    if (!task.allocation || !task.status || !task.status->running) continue;
    for (const auto& [alias, name] : task.allocation->spec->registry_links)
      links.emplace(task.allocation->slot.service.ToString(), name);
  }
  const registry::Catalog catalog = registry::CatalogOf(view);
  for (const auto& [service, name] : links) {
    const auto selector = registry::Selector::Parse(name);
    if (selector.ok() && !registry::HealthyInstances(catalog, *selector).empty()) continue;
    findings->push_back(
        {Finding::Level::kWarning, "registry", "",
         absl::StrCat(service, " links to ", name, ", which has no healthy instance"),
         "Compare x-external-links with `kvctl service ls`."});
  }
}

void AddExportFindings(const control::Context& context, const model::ClusterView& view,
                       std::vector<Finding>* findings) {
  const auto* const setting = view.records().Find<model::RegistrySetting>({});
  if (setting == nullptr) return;
  if (const auto access = context.client.access().Status(); !access.ok() || !access->enabled)
    return;
  for (const registry::Layout& layout : registry::kLayouts) {
    const std::optional<std::string>& prefix = setting->*layout.prefix;
    if (!prefix || prefix->starts_with(registry::kOwnExports)) continue;
    findings->push_back({Finding::Level::kWarning, "registry", "",
                         "the managers have no permission to update the export below " + *prefix,
                         absl::StrCat("Run `kvctl service config --", layout.name,
                                      " on`, and give its readers the new prefix.")});
  }
}

void AddRegistryFindings(const control::Context& context, std::vector<Finding>* findings) {
  const auto view = control::ReadCluster(context).Get();
  if (!view.ok()) return;
  for (const auto& [id, task] : view->tasks()) {
    if (!task.allocation || !task.status || !task.status->warning) continue;
    findings->push_back({Finding::Level::kWarning, "templates", id.host,
                         task.allocation->slot.ToString() + ": " + *task.status->warning,
                         "Correct the template, or the keys that it reads."});
  }
  AddLinkFindings(*view, findings);
  AddExportFindings(context, *view, findings);
  const auto none = [](const model::Allocation&) { return false; };
  for (const auto& [service, instances] : registry::CatalogOf(*view, none)) {
    const auto failing =
        std::ranges::find_if(instances, [](const auto& one) { return one.problem.has_value(); });
    if (failing == instances.end()) continue;
    findings->push_back({Finding::Level::kWarning, "registry", "",
                         absl::StrCat(service, " ", failing->id, ": ", *failing->problem),
                         "`kvctl service inspect " + service + "` lists all instances."});
  }
}

// A store without hosts, or a user who may not list them, gets no findings.
std::vector<Finding> DiagnoseHosts(Invocation& invocation) {
  const Session session(invocation);
  const auto list = control::ListHosts(session.context()).Get();
  std::vector<Finding> findings;
  if (!list.ok() || list->hosts.empty()) return findings;
  for (const control::HostSummary& summary : list->hosts) {
    if (!summary.host.live) {
      findings.push_back({Finding::Level::kWarning, "hosts", summary.name,
                          absl::StrCat(summary.name, " is lost: its agent does not report"),
                          "Start the machine and its kvagent. If it is gone for good, add a new "
                          "one with `kvctl node add`, and then run `kvctl node rm`."});
    }
    for (const model::HostProblem& problem : summary.problems)
      findings.push_back(FindingOf(summary.name, problem));
  }
  if (findings.empty()) {
    findings.push_back({.check = "hosts",
                        .evidence = "no host reports a problem of its engine, network, ports or "
                                    "disk"});
  }
  AddTunnelFindings(session.context(), &findings);
  AddMissingVolumes(session.context(), &findings);
  AddVolumeBackupFindings(session.context(), &findings);
  AddEdgeFindings(session.context(), &findings);
  AddRegistryFindings(session.context(), &findings);
  for (Finding& finding : CopiesListing(session).Findings()) findings.push_back(std::move(finding));
  return findings;
}

}  // namespace

std::vector<Command> DoctorCommands() {
  return {
      DoctorCommand([](Invocation& invocation) { return RunDoctor(invocation, DiagnoseHosts); })};
}

}  // namespace keelson::kvctl
