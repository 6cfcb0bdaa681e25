// plan: show what `up` would do.
#include <map>
#include <ostream>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/json.h"
#include "cluster/control/deploy/plan.h"
#include "kvctl/apps/backup_output.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/edge_output.h"
#include "kvctl/apps/mirror_output.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/session.h"
#include "kvctl/apps/swarm_flag.h"
#include "kvctl/apps/verbs.h"

namespace keelson::kvctl {
namespace {

using control::PlanStep;

// Returns "nginx:1.25 (8f1d2c3b4a59)" for a pinned image.
std::string ImageText(const model::ServiceSpec& spec) {
  constexpr size_t kDigits = 12;
  const size_t colon = spec.pinned ? spec.pinned->rfind(':') : std::string::npos;
  if (colon == std::string::npos) return spec.image;
  return absl::StrCat(spec.image, " (", spec.pinned->substr(colon + 1, kDigits), ")");
}

const char* ActionName(PlanStep::Action action) {
  switch (action) {
    case PlanStep::Action::kKeep:
      return "keep";
    case PlanStep::Action::kCreate:
      return "new";
    case PlanStep::Action::kReplace:
      return "replace";
    case PlanStep::Action::kRemove:
      break;
  }
  return "remove";
}

Answer PlanTable(const model::AppId& app, const control::Plan& plan) {
  Answer answer{.columns = {"SERVICE", "NO", "HOST", "WHAT", "IMAGE", "WHY"}};
  JsonArray steps;
  for (const auto& [action, allocation] : plan.steps) {
    const bool placed = action == PlanStep::Action::kCreate || action == PlanStep::Action::kReplace;
    const std::string why = placed ? allocation.reason : "";
    answer.rows.push_back({allocation.service(), std::to_string(allocation.slot.number),
                           allocation.host, ActionName(action), ImageText(*allocation.spec), why});
    steps.Raw(JsonObject()
                  .Text("service", allocation.service())
                  .Int("slot", allocation.slot.number)
                  .Text("host", allocation.host)
                  .Text("what", ActionName(action))
                  .Text("image", allocation.spec->image)
                  .SomeText("pinned", allocation.spec->pinned.value_or(""))
                  .SomeText("why", why)
                  .Done());
  }
  JsonArray waiting;
  for (const model::Waiting& slot : plan.unplaceable) {
    answer.rows.push_back(
        {slot.service, std::to_string(slot.slot), "-", "can't run", "", slot.reason});
    waiting.Raw(JsonObject().Text("service", slot.service).Text("reason", slot.reason).Done());
  }
  JsonArray volumes;
  for (const auto& [service, host, mount] : plan.volumes) {
    volumes.Raw(
        JsonObject().Text("volume", mount.name).Text("service", service).Text("host", host).Done());
  }
  JsonArray pending;
  for (const auto& [service, fix, may_be_edit] : plan.pending) {
    pending.Raw(JsonObject().Text("service", service).Text("fix", fix).Done());
  }
  answer.json = JsonObject()
                    .Text("application", app.str())
                    .Raw("steps", steps.Done())
                    .Raw("waiting", waiting.Done())
                    .Raw("volumes", volumes.Done())
                    .Raw("pending", pending.Done())
                    .Raw("routes", RoutesJson(plan.routes))
                    .Raw("backups", BackupsJson(plan.backups))
                    .Raw("copies", plan.survival ? SurvivalJson(*plan.survival) : "null")
                    .Done();
  return answer;
}

const char* ScopeText(model::PortScope scope) {
  switch (scope) {
    case model::PortScope::kLoopback:
      return "only from its own host";
    case model::PortScope::kHost:
      return "open on its own host";
    case model::PortScope::kCluster:
      break;
  }
  return "open on every host";
}

void PrintVolumeNotes(const control::Plan& plan, std::ostream& out) {
  std::map<std::string, std::set<std::string>> hosts_of;
  std::map<std::string, std::set<std::string>> services_on;
  std::set<std::string> with_other_data;
  for (const auto& [service, host, mount] : plan.volumes) {
    if (plan.removed_hosts.contains(host)) {
      out << "data of " << service << ": " << mount.name << " was on " << host
          << ", which has left the cluster\n";
      continue;
    }
    hosts_of[service].insert(host);
    services_on[host].insert(service);
    if (mount.kind != model::DataKind::kAnonymousVolume) with_other_data.insert(service);
  }
  for (const auto& [service, hosts] : hosts_of) {
    out << "data of " << service << ": only on " << absl::StrJoin(hosts, ", ")
        << "; it is lost if that host's disk fails\n";
    if (with_other_data.contains(service)) continue;
    out << "only an anonymous volume keeps " << service
        << " there; with `x-ephemeral: true` it would fail over and start empty\n";
  }
  if (plan.survival) return PrintSurvival(*plan.survival, out);
  for (const auto& [host, services] : services_on) {
    out << "if " << host
        << " is lost, these services wait for it: " << absl::StrJoin(services, ", ") << "\n";
  }
}

// A plan fetches no image, so it cannot know the volumes that a new image declares.
void PrintImageVolumeNote(const control::Plan& plan, std::ostream& out) {
  std::set<std::string> services;
  for (const auto& [action, allocation] : plan.steps) {
    if (action == control::PlanStep::Action::kCreate && !allocation.slot.is_global() &&
        !allocation.spec->ephemeral)
      services.insert(allocation.service());
  }
  if (!plan.survival || services.empty()) return;
  out << "a VOLUME in the image of " << absl::StrJoin(services, ", ")
      << " is mirrored as well, and is listed after the first start\n";
}

void PrintAffinityNotes(const control::Plan& plan, std::ostream& out) {
  if (plan.affinity.anchors.empty()) return;
  const std::string& anchor = plan.affinity.anchors.front();
  out << anchor
      << (plan.affinity.engine_socket ? " uses the engine's socket and sees only its own host"
                                      : " has a loopback port")
      << ", so the application stays on one host; `x-single-host: false` there lets it spread\n";
  if (plan.apart.empty()) return;
  out << "warning: " << anchor << " does not share a host with " << absl::StrJoin(plan.apart, ", ")
      << "; `kvctl up --force-recreate` moves them unless data, constraints or capacity forbid "
         "it\n";
}

void PrintPlanNotes(const control::Plan& plan, const std::vector<compose::Mount>& mounts,
                    std::ostream& out) {
  for (const model::Port& port : plan.ports) {
    out << "port " << port.published.ToString() << "/" << port.protocol << " of " << port.owner.name
        << ": " << ScopeText(port.scope) << "\n";
  }
  if (plan.single_host_network) {
    out << "the application runs on one host, because the network " << *plan.single_host_network
        << " has a subnet of its own\n";
  }
  for (const compose::Mount& mount : mounts) {
    if (plan.survival && plan.data_paths.contains(mount.path)) {
      out << mount.path << " of " << mount.service << ": data, which is kept in a volume\n";
      continue;
    }
    out << mount.path << " of " << mount.service
        << (plan.data_paths.contains(mount.path)
                ? ": data, which stays on its host; mount configuration with `:ro` instead\n"
                : ": copied to the hosts with each release\n");
  }
  for (const auto& [client, reason, services] : plan.discovery) {
    out << client << " " << reason << " `deploy.endpoint_mode: dnsrr` for "
        << absl::StrJoin(services, ", ") << "\n";
  }
  PrintAffinityNotes(plan, out);
  PrintVolumeNotes(plan, out);
  PrintImageVolumeNote(plan, out);
  PrintBackupPlan(plan.backups, out);
  for (const auto& [service, fix, may_be_edit] : plan.pending) {
    out << "pending for " << service << " until its next change or `kvctl up --force-recreate "
        << service << "`: " << fix << "\n";
  }
}

ExitCode RunPlan(Invocation& invocation) {
  KVCTL_PARSE_VALUE(invocation, package, LoadPackage(invocation));
  ApplyCopiesFlag(invocation.flags(), &package);
  const Session session(invocation);
  KVCTL_TRY_VALUE(invocation, swarm, SwarmChoiceOf(session));
  return ShowPlan(session,
                  {.package = package, .services = invocation.arguments(), .swarm = swarm});
}

}  // namespace

ExitCode ShowPlan(const Session& session, const control::DeployRequest& request) {
  const Invocation& invocation = session.invocation();
  KVCTL_TRY_VALUE(invocation, plan, control::PlanDeployment(session.context(), request).Get());
  for (const absl::Status& one : plan.obstacles) invocation.err() << one.message() << "\n";
  if (!plan.compose_containers.ok()) invocation.err() << plan.compose_containers.message() << "\n";
  invocation.writer().Show(PlanTable(request.package.application.name, plan));
  PrintPlanNotes(plan, request.package.mounts, invocation.err());
  PrintRoutes(plan.routes, invocation.err());
  session.WarnIfStale();
  return plan.CanRun() ? kOk : kFailed;
}

std::vector<Command> PlanCommands() {
  return {
      {.name = "plan",
       .arguments = "[SERVICE...]",
       .summary = "Show what `kvctl up` would do",
       .details =
           R"(Changes nothing. Lists each container with its host and the reason for that host, the containers
that cannot run, where each port is open, and the data that only one host has. Exits with 1 if a
container cannot run. With two copies, it also shows which services survive the loss of each host.
)",
       .examples = "  kvctl plan\n  kvctl plan -f compose.yaml -f prod.yaml -o json\n",
       .flags = WithProjectFlags({CopiesFlag(), SwarmFlag()}),
       .max_arguments = -1,
       .default_output = OutputFormat::kTable,
       .run = RunPlan}};
}

}  // namespace keelson::kvctl
