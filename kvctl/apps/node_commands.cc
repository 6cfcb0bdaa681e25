// node ls, inspect, label, taint, cordon, uncordon: the hosts that run containers.
#include <algorithm>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/json.h"
#include "cluster/control/hosts/hosts.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/display.h"
#include "kvctl/apps/session.h"
#include "kvctl/output/text.h"

namespace keelson::kvctl {
namespace {

// Names only the worst problem, which is often the cause of the others.
std::string HostStatusText(const control::HostSummary& summary) {
  const model::HostView& host = summary.host;
  std::string text = host.live ? "ready" : "lost";
  if (!summary.problems.empty()) text = model::ProblemName(summary.problems.front().kind);
  if (host.live && host.info && !host.info->engine) text = "no engine";
  if (host.settings.availability == model::Availability::kDrained) text += ", drained";
  if (host.settings.availability == model::Availability::kCordoned) text += ", cordoned";
  return text;
}

std::string LabelsText(const model::HostSettings& settings) {
  std::vector<std::string> labels;
  labels.reserve(settings.labels.size());
  for (const auto& [name, value] : settings.labels) {
    labels.push_back(value.empty() ? name : absl::StrCat(name, "=", value));
  }
  for (const model::Taint& taint : settings.taints) labels.push_back("taint:" + taint.key);
  return absl::StrJoin(labels, " ");
}

std::string ProblemsJson(const std::vector<model::HostProblem>& problems) {
  JsonArray array;
  for (const model::HostProblem& problem : problems) {
    array.Raw(JsonObject()
                  .Text("kind", model::ProblemName(problem.kind))
                  .Text("message", problem.message)
                  .Int("since", problem.since)
                  .Done());
  }
  return array.Done();
}

std::string HostJson(const control::HostSummary& summary) {
  const model::HostView& host = summary.host;
  JsonObject object;
  object.Text("name", summary.name)
      .Bool("live", host.live)
      .Text("status", HostStatusText(summary))
      .Int("containers", summary.containers)
      .Raw("settings", model::ToJson(host.settings))
      .Raw("problems", ProblemsJson(summary.problems));
  if (host.info) object.Raw("info", model::ToJson(*host.info));
  return object.Done();
}

void PrintMissingFeatures(const std::vector<control::HostSummary>& hosts, std::ostream& out) {
  std::map<std::pair<std::string, std::string>, std::vector<std::string>> names;
  for (const control::HostSummary& summary : hosts) {
    if (!summary.host.live || !summary.host.info) continue;
    for (const auto& [feature, condition] : summary.host.info->features) {
      if (!condition.ok) names[{feature, condition.message}].push_back(summary.name);
    }
  }
  for (const auto& [lack, lacking] : names)
    out << "no volume " << lack.first << " on " << absl::StrJoin(lacking, ", ") << ": "
        << lack.second << "\n";
}

ExitCode RunNodeLs(Invocation& invocation) {
  const Session session(invocation);
  KVCTL_TRY_VALUE(invocation, list, control::ListHosts(session.context()).Get());
  Answer answer{.columns = {"NAME", "STATUS", "ADDRESS", "VERSION", "ENGINE", "CPUS", "MEMORY",
                            "CONTAINERS", "LABELS"}};
  JsonArray array;
  for (const control::HostSummary& summary : list.hosts) {
    const auto& [name, host, containers, problems] = summary;
    const model::HostInfo info = host.info.value_or(model::HostInfo());
    answer.rows.push_back(
        {name + (list.scheduler_leader == name ? " *" : ""), HostStatusText(summary), info.address,
         info.version.empty() ? "-" : info.version, info.engine ? info.engine->version : "-",
         absl::StrCat(info.cpus), HumanBytes(info.memory), absl::StrCat(containers),
         LabelsText(host.settings)});
    absl::StrAppend(&answer.plain, name, "\n");
    array.Raw(HostJson(summary));
  }
  answer.json = JsonObject()
                    .Raw("nodes", array.Done())
                    .Text("scheduler", list.scheduler_leader.value_or(""))
                    .Done();
  invocation.writer().Show(answer);
  session.WarnIfStale();
  for (const control::HostSummary& summary : list.hosts) {
    for (const model::HostProblem& problem : summary.problems)
      invocation.err() << summary.name << " " << WithAge(problem.message, problem.since) << "\n";
  }
  PrintMissingFeatures(list.hosts, invocation.err());
  if (list.hosts.empty()) {
    invocation.err() << "No host has joined. Run `kvctl token create --role manager`, and then "
                        "`kvagent --join ENDPOINTS --token TOKEN` on the host.\n";
  }
  return session.ListingExitCode();
}

ExitCode RunNodeInspect(Invocation& invocation) {
  const Session session(invocation);
  KVCTL_TRY_VALUE(invocation, host,
                  control::InspectHost(session.context(), invocation.arguments()[0]).Get());
  return session.ShowListing({.json = HostJson(host)});
}

// Parses KEY=VALUE, KEY and KEY- after the host's name.
std::vector<control::KeyChange> KeyChanges(const Invocation& invocation) {
  std::vector<control::KeyChange> changes;
  for (size_t i = 1; i < invocation.arguments().size(); ++i) {
    const std::string& word = invocation.arguments()[i];
    const bool removes = word.ends_with("-");
    const size_t equals = word.find('=');
    const size_t end = std::min(equals, word.size() - (removes ? 1 : 0));
    changes.push_back({.key = word.substr(0, end)});
    if (!removes) changes.back().value = equals == std::string::npos ? "" : word.substr(equals + 1);
  }
  return changes;
}

// Runs a use case whose arguments are the host's name and `arguments`.
template <typename Change, typename... Arguments>
ExitCode ChangeHost(Invocation& invocation, Change change, const Arguments&... arguments) {
  const Session session(invocation);
  const auto changed = change(session.context(), invocation.arguments()[0], arguments...).Get();
  return changed.ok() ? kOk : session.ReportFailedChange(changed.status());
}

ExitCode RunNodeLabel(Invocation& invocation) {
  return ChangeHost(invocation, control::LabelHost, KeyChanges(invocation));
}

ExitCode RunNodeTaint(Invocation& invocation) {
  return ChangeHost(invocation, control::TaintHost, KeyChanges(invocation));
}

ExitCode RunNodeCordon(Invocation& invocation) {
  return ChangeHost(invocation, control::CordonHost);
}

ExitCode RunNodeUncordon(Invocation& invocation) {
  return ChangeHost(invocation, control::UncordonHost);
}

std::vector<Command> HostInfoCommands() {
  return {{.name = "node ls",
           .summary = "List the hosts that run containers",
           .details = "A star marks the scheduler leader. VERSION is that of the host's kvagent. "
                      "The problems of a host\n"
                      "are printed on stderr, with their age.\n",
           .examples = "  kvctl node ls\n",
           .default_output = OutputFormat::kTable,
           .run = RunNodeLs},
          {.name = "node inspect",
           .arguments = "NAME",
           .summary = "Print the details of a host",
           .details = "The output is JSON.\n",
           .examples = "  kvctl node inspect h1\n",
           .min_arguments = 1,
           .max_arguments = 1,
           .default_output = OutputFormat::kJson,
           .run = RunNodeInspect},
          {.name = "node label",
           .arguments = "NAME KEY=VALUE...",
           .summary = "Label a host, for constraints like node.labels.disk == ssd",
           .details = "KEY- removes a label.\n",
           .examples = "  kvctl node label h1 disk=ssd zone=a\n  kvctl node label h1 disk-\n",
           .min_arguments = 2,
           .max_arguments = -1,
           .run = RunNodeLabel},
          {.name = "node taint",
           .arguments = "NAME KEY...",
           .summary = "Keep containers off a host, unless they tolerate it (x-tolerations)",
           .details = "KEY- removes a taint. Running containers stay.\n",
           .examples = "  kvctl node taint h1 gpu\n",
           .min_arguments = 2,
           .max_arguments = -1,
           .run = RunNodeTaint}};
}

std::vector<Command> HostLifecycleCommands() {
  return {{.name = "node cordon",
           .arguments = "NAME",
           .summary = "Place no new containers on a host",
           .details = "Running containers stay.\n",
           .examples = "  kvctl node cordon h1\n",
           .min_arguments = 1,
           .max_arguments = 1,
           .run = RunNodeCordon},
          {.name = "node uncordon",
           .arguments = "NAME",
           .summary = "Let a host have containers again, after cordon or drain",
           .details = "Running containers do not move to it; see `kvctl rebalance`.\n",
           .examples = "  kvctl node uncordon h1\n",
           .min_arguments = 1,
           .max_arguments = 1,
           .run = RunNodeUncordon},
          NodeDrainCommand(),
          NodeRmCommand()};
}

}  // namespace

std::vector<Command> NodeCommands() {
  std::vector<Command> all = HostInfoCommands();
  for (Command& command : HostLifecycleCommands()) all.push_back(std::move(command));
  return all;
}

}  // namespace keelson::kvctl
