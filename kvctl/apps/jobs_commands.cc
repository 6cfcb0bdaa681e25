// jobs, jobs run, jobs logs: the services that have x-schedule.
#include <ostream>

#include "absl/strings/str_cat.h"
#include "base/escape.h"
#include "base/json.h"
#include "cluster/control/application_store.h"
#include "cluster/control/apps/schedules.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/containers/logs.h"
#include "cluster/model/codec.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/edge_output.h"
#include "kvctl/apps/log_output.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/output/text.h"

namespace keelson::kvctl {
namespace {

using Schedules = model::RecordTables::Table<model::ScheduleStatus>;

std::string ResultOfRun(const model::JobRun& run) {
  std::string text = model::Encode(run.state).text;
  if (!run.message.empty()) absl::StrAppend(&text, ": ", run.message);
  if (run.skipped > 0) absl::StrAppend(&text, " (due times skipped: ", run.skipped, ")");
  return text;
}

// Includes the jobs that the scheduler has not taken up.
Schedules SchedulesIn(const model::ClusterView& view, const std::optional<model::AppId>& only) {
  Schedules all = view.records().Of<model::ScheduleStatus>();
  for (const auto& [id, app] : view.apps()) {
    const model::Release* const release = ActiveReleaseOf(app);
    if (release == nullptr) continue;
    for (const auto& [name, spec] : release->application.services) {
      if (spec->schedule)
        all.insert({{name, id.str()}, {.schedule = spec->schedule, .error = "not scheduled yet"}});
    }
  }
  std::erase_if(all, [&](const auto& one) { return only && one.first.scope != only->str(); });
  return all;
}

Answer TableOfJobs(const Schedules& all) {
  Answer answer{.columns = {"APPLICATION", "JOB", "SCHEDULE", "NEXT RUN", "LAST RUN", "RESULT"}};
  for (const auto& [key, status] : all) {
    const bool has_run = !status.runs.empty();
    answer.rows.push_back(
        {key.scope, key.name,
         status.schedule ? absl::StrCat(status.schedule->cron, " (", status.schedule->timezone, ")")
                         : "stopped",
         status.error.value_or(status.next ? MomentText(*status.next) : "-"),
         has_run ? MomentText(status.runs.back().started) : "-",
         has_run ? ResultOfRun(status.runs.back()) : "-"});
    absl::StrAppend(&answer.plain, key.scope, "/", key.name, "\n");
  }
  return answer;
}

Answer TableOfRuns(const model::ScheduleStatus& status, model::Millis now) {
  Answer answer{.columns = {"RUN", "STARTED", "BY", "DURATION", "HOST", "RESULT"}};
  for (const model::JobRun& run : status.runs) {
    answer.rows.push_back({run.name, MomentText(run.started), run.manual ? "user" : "schedule",
                           HumanDuration(absl::Milliseconds(run.ended.value_or(now) - run.started)),
                           run.host, ResultOfRun(run)});
    absl::StrAppend(&answer.plain, run.name, "\n");
  }
  return answer;
}

ExitCode RunJobs(Invocation& invocation) {
  const std::vector<std::string>& named = invocation.arguments();
  std::optional<model::AppId> app;
  if (!named.empty() || SelectsProject(invocation.flags())) {
    KVCTL_PARSE_VALUE(invocation, project, ProjectName(invocation));
    app = project;
  }
  const Session session(invocation);
  KVCTL_TRY_VALUE(invocation, view, control::ReadCluster(session.context(), app).Get());
  if (app && !view.apps().contains(*app))
    return invocation.Report(control::NoSuchApplication(*app));
  Schedules all = SchedulesIn(view, app);
  std::erase_if(all, [&](const auto& one) { return !named.empty() && one.first.name != named[0]; });
  if (!named.empty() && all.empty())
    return invocation.Report(
        absl::NotFoundError("there is no job " + named[0] + "; `kvctl jobs` lists the jobs"));
  Answer answer =
      named.empty() ? TableOfJobs(all) : TableOfRuns(all.begin()->second, session.context().now());
  JsonValue list = JsonValue::Array();
  for (const auto& [key, status] : all) {
    JsonValue& job = list.items.emplace_back(model::Encode(status));
    job.Set("application", JsonValue::Text(key.scope));
    job.Set("service", JsonValue::Text(key.name));
  }
  answer.json = JsonObject().Raw("jobs", ToJson(list)).Done();
  return session.ShowListing(answer);
}

ExitCode RunJobsRun(Invocation& invocation) {
  KVCTL_PARSE_VALUE(invocation, app, ProjectName(invocation));
  Session session(invocation);
  const model::ServiceId service{app, invocation.arguments()[0]};
  const auto name = control::StartRun(session.context(), service).Get();
  if (!name.ok()) return session.ReportFailedChange(name.status());
  if (invocation.flags().Bool("detach")) {
    invocation.writer().Show(
        Answer{.plain = *name + "\n", .json = JsonObject().Text("name", *name).Done()});
    return kOk;
  }
  invocation.err() << "Started. `kvctl jobs logs -p " << app.str() << " " << *name
                   << "` prints its output.\n";
  const auto waited =
      session.WaitInterruptibly(control::WaitForRun(session.context(), service, *name));
  if (!waited) {
    invocation.err() << "\nThe run continues; `kvctl rm -p " << app.str() << " " << *name
                     << "` cancels it.\n";
    return kUnknown;
  }
  if (!waited->ok()) return invocation.Report(waited->status());
  const model::JobRun& run = **waited;
  invocation.writer().Show(
      Answer{.plain = absl::StrCat(run.name, " ", EscapeMessage(ResultOfRun(run)), "\n"),
             .json = model::EncodeText(run)});
  if (run.state == model::JobRun::State::kUnknown) return kUnknown;
  return run.state == model::JobRun::State::kSucceeded ? kOk : kFailed;
}

ExitCode RunJobsLogs(Invocation& invocation) {
  KVCTL_PARSE_VALUE(invocation, app, ProjectName(invocation));
  const Session session(invocation);
  KVCTL_TRY_VALUE(invocation, found,
                  control::FindRunLog(session.context(), app, invocation.arguments()[0]).Get());
  const auto& [run, source] = found;
  invocation.err() << run.name << " " << EscapeMessage(ResultOfRun(run)) << "\n";
  if (!source)
    return invocation.Report(
        absl::NotFoundError("the run has printed nothing, or its host no longer keeps the log"));
  KVCTL_TRY_VALUE(invocation, logs, control::ReadLogs(session.context(), {*source}, {}).Get());
  LogPrinter printer(invocation, {.prefix = false});
  for (const control::LogLine& line : logs.lines)
    printer.Print(*source, line.entry, invocation.out());
  return logs.missing.empty() ? kOk : invocation.Report(logs.missing[0].cause);
}

}  // namespace

std::vector<Command> JobsCommands() {
  return {{.name = "jobs",
           .arguments = "[SERVICE]",
           .summary = "List the scheduled jobs, or the last runs of one",
           .details = "A service with `x-schedule: \"0 3 * * *\"` is a job. The list covers all "
                      "applications, unless -p\nselects one.\n",
           .examples = "  kvctl jobs\n  kvctl jobs -p shop report\n",
           .flags = WithProjectFlags({}),
           .max_arguments = 1,
           .default_output = OutputFormat::kTable,
           .run = RunJobs},
          {.name = "jobs run",
           .arguments = "SERVICE",
           .summary = "Start a scheduled job now",
           .details = "The command waits for the run, and exits with 0 only if it has succeeded. "
                      "It is refused while\nanother run of the job is active.\n",
           .examples = "  kvctl jobs run report\n",
           .flags = WithProjectFlags({{.name = "detach",
                                       .help = "print the run's name, and do not wait",
                                       .fallback = "false",
                                       .short_name = "d"}}),
           .min_arguments = 1,
           .max_arguments = 1,
           .run = RunJobsRun},
          {.name = "jobs logs",
           .arguments = "SERVICE|RUN",
           .summary = "Print the output of a job's newest run, or of a named run",
           .details = "Each host keeps the last 2,000 lines of five good and five failed runs of a "
                      "job, for three days.\n",
           .examples = "  kvctl jobs logs report\n  kvctl jobs logs report-run-20270131-030000\n",
           .flags = WithProjectFlags({}),
           .min_arguments = 1,
           .max_arguments = 1,
           .run = RunJobsLogs}};
}

}  // namespace keelson::kvctl
