// rollout status, undo, pause, resume: the releases of an application.
#include <ostream>

#include "absl/algorithm/container.h"
#include "base/escape.h"
#include "base/json.h"
#include "cluster/control/apps/lifecycle.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/deploy/releases.h"
#include "cluster/status/problem.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/display.h"
#include "kvctl/apps/git_commit.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/rollout_output.h"
#include "kvctl/members/member_names.h"

namespace keelson::kvctl {
namespace {

using Kind = FlagSpec::Kind;

Answer ReleasesTable(const control::ReleaseHistory& history) {
  const model::RolloutStatus& status = history.status;
  Answer answer{.columns = {"RELEASE", "AGE", "BY", "STATUS", "COMMIT"}};
  JsonArray releases;
  for (const auto& [number, created, author, never_ready, commit] : history.releases) {
    std::string text = number == status.good ? "was good" : "";
    if (never_ready && number != history.latest.release) text = "never ready";
    if (number == status.good && number > status.release) text = "partial rollback";
    if (number == status.release)
      text = status.is_degraded() ? "degraded" : model::StepName(status.step);
    answer.rows.push_back(
        {std::to_string(number), AgeOf(created), author, text, ShortCommit(commit.value_or(""))});
    releases.Raw(JsonObject()
                     .Int("release", number)
                     .Int("at", created)
                     .SomeText("by", author)
                     .SomeText("status", text)
                     .SomeText("commit", commit.value_or(""))
                     .Done());
  }
  answer.json = JsonObject()
                    .Text("application", history.latest.app.str())
                    .Raw("rollout", model::ToJson(status))
                    .Raw("releases", releases.Done())
                    .Done();
  return answer;
}

bool HasReadyReplica(const model::ClusterView& view, const model::AppId& app,
                     const std::string& service) {
  return absl::c_any_of(view.TasksOf(app), [&](const auto* entry) {
    const model::Task& task = entry->second;
    return task.allocation && task.allocation->service() == service && task.status &&
           task.status->ready() && view.IsLive(entry->first.host);
  });
}

// The rollout may have succeeded long ago. A replica that starts beside a ready one is no failure.
ExitCode ReportServiceProblems(const Session& session, const model::AppId& app) {
  KVCTL_TRY_VALUE(session.invocation(), view, control::ReadAppView(session.context(), app).Get());
  ExitCode code = kOk;
  for (const auto& problem : status::ServiceProblemsOf(view, app, session.context().now())) {
    const bool is_down =
        problem.kind == status::Kind::kServiceDown && !HasReadyReplica(view, app, problem.service);
    // A group names the faulty host of a replica, also under a scheduler that marks none unplaced.
    const bool fails = is_down || problem.kind == status::Kind::kServiceFailing ||
                       problem.kind == status::Kind::kServiceUnplaced || problem.group;
    if (fails) code = kFailed;
    session.invocation().err() << (fails ? "" : "Warning: ") << EscapeMessage(problem.cause) << ". "
                               << problem.advice << "\n";
  }
  return code;
}

ExitCode RunRolloutStatus(Invocation& invocation) {
  KVCTL_PARSE_VALUE(invocation, app, ProjectName(invocation));
  Session session(invocation);
  const auto history = control::ListReleases(session.context(), app).Get();
  if (!history.ok()) return session.ReportFailedChange(history.status());
  invocation.writer().Show(ReleasesTable(*history));
  session.WarnIfStale();
  const std::string& message = history->status.message;
  if (!message.empty()) invocation.err() << app.str() << ": " << message << "\n";
  if (!invocation.flags().Bool("wait")) return kOk;
  const ExitCode code = FollowDeployment(session, history->latest);
  return code == kOk ? ReportServiceProblems(session, app) : code;
}

// A script gets only the warning.
bool AgreesToDowngrades(const Invocation& invocation, const control::RollbackPreview& preview) {
  for (const auto& [service, from, to] : preview.downgrades) {
    invocation.err() << "Warning: " << service << " has data, and returns from " << from << " to "
                     << to << ". An older version may fail on that data, or damage it.\n";
  }
  if (preview.downgrades.empty() || Agreed(invocation, "Roll back?")) return true;
  invocation.err() << "Nothing has changed. `kvctl up SERVICE` deploys single services.\n";
  return false;
}

ExitCode RunUndo(Invocation& invocation) {
  KVCTL_PARSE_VALUE(invocation, app, ProjectName(invocation));
  const int64_t to = invocation.flags().Int("to");
  Session session(invocation);
  const auto preview =
      control::PreviewRollback(session.context(), app, to != 0 ? std::optional(to) : std::nullopt)
          .Get();
  if (!preview.ok()) return session.ReportFailedChange(preview.status());
  if (!AgreesToDowngrades(invocation, *preview)) return kFailed;
  const auto rollback = control::RollBack(session.context(), app, preview->release).Get();
  if (!rollback.ok()) return session.ReportFailedChange(rollback.status());
  if (rollback->never_ready) {
    invocation.err() << "Warning: release " << rollback->restored << " has never been ready\n";
  }
  for (const std::string& note : rollback->notes) invocation.err() << note << "\n";
  const ExitCode code = FollowDeployment(session, rollback->rollout);
  if (code != kOk) return code;
  if (rollback->only_one_offs_differ) {
    invocation.out() << app.str() << ": release " << rollback->rollout.release
                     << " runs; nothing has returned to release " << rollback->restored
                     << ", because only one-off services differ\n";
  } else {
    invocation.out() << app.str() << ": release " << rollback->restored
                     << " runs again, as release " << rollback->rollout.release << "\n";
  }
  return kOk;
}

ExitCode RunPause(Invocation& invocation) {
  return ChangeAndFollow(invocation, control::PauseRollout);
}

ExitCode RunResume(Invocation& invocation) {
  return ChangeAndFollow(invocation, control::ResumeRollout);
}

}  // namespace

std::vector<Command> RolloutCommands() {
  return {{.name = "rollout status",
           .summary = "List the releases of an application, and the status of its rollout",
           .details =
               "Each `kvctl up` that changes something adds a release. The last eleven are kept.\n",
           .examples = "  kvctl rollout status\n  kvctl rollout status --wait -p shop\n",
           .flags = WithProjectFlags({{.name = "wait",
                                       .help = "wait until the rollout has ended",
                                       .fallback = "false",
                                       .short_name = "w"}}),
           .default_output = OutputFormat::kTable,
           .run = RunRolloutStatus},
          {.name = "rollout undo",
           .summary = "Roll back to an earlier release, with all its services and files",
           .details = "The default is the newest earlier release that differs and has been ready.\n"
                      "A migration for whose completion other services wait does not run again.\n",
           .examples = "  kvctl rollout undo\n  kvctl rollout undo --to 3\n",
           .flags =
               WithProjectFlags({{.name = "to",
                                  .kind = Kind::kInt,
                                  .value_name = "RELEASE",
                                  .help = "release to restore; 0 selects the last good one",
                                  .fallback = "0",
                                  .aliases = {"to-revision"}},
                                 {.name = "yes",
                                  .help = "do not ask before a service with data changes its image",
                                  .fallback = "false",
                                  .short_name = "y"}}),
           .run = RunUndo},
          {.name = "rollout pause",
           .summary = "Pause a rollout",
           .details = "The containers of both the old and the new release keep running.\n",
           .examples = "  kvctl rollout pause\n",
           .flags = WithProjectFlags({}),
           .run = RunPause},
          {.name = "rollout resume",
           .summary = "Resume a paused rollout",
           .examples = "  kvctl rollout resume\n",
           .flags = WithProjectFlags({}),
           .run = RunResume}};
}

}  // namespace keelson::kvctl
