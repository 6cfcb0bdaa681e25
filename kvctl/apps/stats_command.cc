// stats: show the resource usage of services, or of their containers.
#include <ostream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "base/json.h"
#include "base/try.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/container_records.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/target.h"
#include "kvctl/apps/verbs.h"
#include "kvctl/output/text.h"

namespace keelson::kvctl {
namespace {

std::vector<std::string> UsageRow(const control::ServiceUsage& service) {
  const api::ContainerUsage& sum = service.sum;
  std::vector<std::string> hosts;
  hosts.reserve(service.hosts.size());
  for (const std::string& host : service.hosts) {
    hosts.push_back(service.failures.contains(host) ? host + " (no response)" : host);
  }
  std::vector<std::string> row = {service.service.app.str(), service.service.name,
                                  absl::StrCat(service.containers)};
  for (const std::string& value :
       {absl::StrFormat("%.1f%%", 100 * sum.cpus), HumanBytes(sum.memory), HumanBytes(sum.received),
        HumanBytes(sum.sent), HumanBytes(sum.read), HumanBytes(sum.written)}) {
    row.push_back(service.measured == 0 ? "?" : service.failures.empty() ? value : ">=" + value);
  }
  row.push_back(absl::StrJoin(hosts, ", "));
  return row;
}

std::string UsageJson(const control::ServiceUsage& service) {
  const api::ContainerUsage& sum = service.sum;
  JsonArray hosts;
  for (const std::string& host : service.hosts) {
    JsonObject object;
    const auto failure = service.failures.find(host);
    object.Text("host", host).Bool("responded", failure == service.failures.end());
    if (failure != service.failures.end())
      object.Text("error", std::string(failure->second.message()));
    hosts.Raw(object.Done());
  }
  const std::string usage = JsonObject()
                                .Raw("cpus", absl::StrFormat("%.4f", sum.cpus))
                                .Int("memory_bytes", sum.memory)
                                .Int("network_received_bytes", sum.received)
                                .Int("network_sent_bytes", sum.sent)
                                .Int("disk_read_bytes", sum.read)
                                .Int("disk_written_bytes", sum.written)
                                .Int("processes", sum.processes)
                                .Done();
  return JsonObject()
      .Text("application", service.service.app.str())
      .Text("service", service.service.name)
      .Int("containers", service.containers)
      .Int("measured", service.measured)
      .Raw("usage", service.measured > 0 ? usage : "null")
      .Raw("hosts", hosts.Done())
      .Done();
}

// Returns kFailed if a container could not be measured.
ExitCode ReportUnmeasured(const Session& session,
                          const std::vector<control::MeasuredContainer>& containers) {
  std::map<std::string, absl::Status> failures;
  for (const auto& [container, usage] : containers) {
    if (!usage.ok()) failures.emplace(container.task.host.name, usage.status());
  }
  for (const auto& [host, failure] : failures) {
    session.invocation().err() << "The usage on " << host << " is unknown: " << failure.message()
                               << "\n";
  }
  return failures.empty() ? session.ListingExitCode() : kFailed;
}

absl::StatusOr<int> PrintServiceStats(Session& session) {
  const Invocation& invocation = session.invocation();
  std::optional<model::AppId> app;
  if (!invocation.arguments().empty() || SelectsProject(invocation.flags())) {
    KEELSON_TRY_VALUE(target, FindTarget(session, invocation.arguments()));
    app = target.app;
  }
  KEELSON_TRY_VALUE(
      measured, control::MeasureContainers(session.context(), app, invocation.arguments()).Get());
  Answer answer{.columns = {"APPLICATION", "SERVICE", "CONTAINERS", "CPU", "MEMORY", "NET IN",
                            "NET OUT", "DISK READ", "DISK WRITTEN", "HOSTS"}};
  JsonArray services;
  for (const control::ServiceUsage& service : control::SumByService(measured)) {
    answer.rows.push_back(UsageRow(service));
    absl::StrAppend(&answer.plain, absl::StrJoin(answer.rows.back(), "\t"), "\n");
    services.Raw(UsageJson(service));
  }
  answer.json = JsonObject().Raw("services", services.Done()).Done();
  invocation.writer().Show(answer);
  session.WarnIfStale();
  return ReportUnmeasured(session, measured);
}

}  // namespace

absl::StatusOr<int> PrintContainerStats(Session& session) {
  const Invocation& invocation = session.invocation();
  const ParsedFlags& flags = invocation.flags();
  KEELSON_TRY_VALUE(target, FindTarget(session, invocation.arguments()));
  const bool once = flags.Bool("no-stream");
  while (invocation.out().good()) {
    KEELSON_TRY_VALUE(
        measured, control::MeasureContainers(session.context(), target.app, target.named).Get());
    std::vector<Record> records;
    for (const control::MeasuredContainer& one : measured) {
      if (!one.container.status.running && !flags.Bool("all")) continue;
      records.push_back(UsageRecord(one, !flags.Bool("no-trunc")));
    }
    if (!once && invocation.out_is_terminal()) invocation.out() << "\x1b[H\x1b[J";
    KEELSON_TRY(PrintRecords(records, UsageLayout(), FormatOf(invocation), invocation.out()));
    invocation.out().flush();
    const ExitCode code = ReportUnmeasured(session, measured);
    if (once) return code;
    session.context().Sleep(absl::Seconds(1)).Get().IgnoreError();
  }
  return 0;  // Run reports that the output could not be written.
}

std::vector<Command> StatsCommands() {
  return {
      {.name = "stats",
       .arguments = "[SERVICE...]",
       .summary = "Show the CPU, memory, network and disk usage of services",
       .details =
           R"(Measures for about two seconds, and prints the sums over all containers of each service. Covers all
applications that you may see, unless services or a project are named. 100% is one CPU. Network and
disk are the bytes since each container's start.

If a host does not respond, a sum without it is marked with >=, an unknown value is ?, and the exit
code is 1. `kvctl compose stats` shows each container, and keeps measuring.
)",
       .examples = "  kvctl stats\n  kvctl stats -p shop -o json\n",
       .flags = WithProjectFlags({TakenFlag("no-stream", FlagSpec::Kind::kBool, "true")}),
       .max_arguments = -1,
       .default_output = OutputFormat::kTable,
       .run = RunVerb<PrintServiceStats>}};
}

}  // namespace keelson::kvctl
