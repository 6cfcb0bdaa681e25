#include "kvctl/apps/edge_output.h"

#include <ostream>

#include "absl/strings/str_cat.h"
#include "base/escape.h"
#include "base/json.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/model/codec.h"
#include "cluster/model/event_records.h"
#include "cluster/model/job_records.h"

namespace keelson::kvctl {
namespace {

std::optional<std::string> ProblemOfJob(const model::ScheduleStatus& status) {
  const model::JobRun* const failure = status.LastFailure();
  if (status.error || failure == nullptr) return status.error;
  return absl::StrCat(failure->name, ": ", model::Encode(failure->state).text, ", ",
                      failure->message);
}

}  // namespace

std::string MomentText(model::Millis time) {
  return absl::FormatTime("%Y-%m-%d %H:%M:%S %Z", absl::FromUnixMillis(time),
                          absl::LocalTimeZone());
}

ExitCode ShowOutcome(Invocation& invocation, const absl::Status& status,
                     const std::string& message) {
  if (!status.ok()) return invocation.Report(status);
  invocation.writer().Show(
      Answer{.plain = message + "\n", .json = JsonObject().Text("message", message).Done()});
  return kOk;
}

bool PrintRoutes(const std::vector<model::RouteState>& states, std::ostream& out) {
  bool serve = true;
  for (const model::RouteState& state : states) {
    out << state.url() << " -> " << state.route.service << ":" << state.route.spec.port
        << (state.problem ? ": " + EscapeMessage(state.problem->message) : "") << "\n";
    serve &= !state.problem || state.problem->kind == model::RouteProblem::Kind::kWarning;
  }
  return serve;
}

std::string RoutesJson(const std::vector<model::RouteState>& states) {
  JsonArray array;
  for (const model::RouteState& state : states) {
    array.Raw(JsonObject()
                  .Text("url", state.url())
                  .Text("application", state.route.app.str())
                  .Text("service", state.route.service)
                  .Raw("route", model::EncodeText(state.route.spec))
                  .Bool("basic_auth", !state.route.users_digest.empty())
                  .SomeText("problem", state.problem ? state.problem->message : "")
                  .Done());
  }
  return array.Done();
}

void PrintRoutesAndJobs(const Session& session, const model::AppId& app) {
  control::Context quiet = session.context();
  quiet.on_progress = {};
  const auto view = control::ReadCluster(quiet, app).Get();
  if (!view.ok()) return;
  std::ostream& out = session.invocation().err();
  PrintRoutes(RouteStatesOf(*view, app, quiet.now()), out);
  for (const auto& [key, status] : view->records().Of<model::ScheduleStatus>()) {
    if (key.scope != app.str()) continue;
    const auto problem = ProblemOfJob(status);
    out << "job " << key.name << ": "
        << (status.next ? "next run " + MomentText(*status.next) : "not scheduled")
        << (problem ? "; " + EscapeMessage(*problem) : "") << "\n";
  }
}

void AddEdgeFindings(const control::Context& context, std::vector<Finding>* findings) {
  using Level = Finding::Level;
  const auto view = control::ReadCluster(context).Get();
  if (!view.ok()) return;
  for (const model::RouteState& state : RouteStatesOf(*view, std::nullopt, context.now())) {
    if (!state.problem) continue;
    findings->push_back(
        {state.problem->kind == model::RouteProblem::Kind::kBroken ? Level::kFailure
                                                                   : Level::kWarning,
         "routes", "", state.url() + ": " + state.problem->message,
         "`kvctl ingress ls` and `kvctl cert ls` list all routes and certificates."});
  }
  for (const auto& [key, status] : view->records().Of<model::ScheduleStatus>()) {
    const auto problem = ProblemOfJob(status);
    if (!problem) continue;
    findings->push_back(
        {Level::kWarning, "jobs", "", absl::StrCat(key.scope, "/", key.name, ": ", *problem),
         absl::StrCat("`kvctl jobs -p ", key.scope, " ", key.name, "` lists its runs.")});
  }
  for (const auto& [key, status] : view->records().Of<model::WebhookStatus>()) {
    if (!status.error) continue;
    findings->push_back({Level::kWarning, "webhooks", "",
                         absl::StrCat("the webhook ", key.name, " fails: ", *status.error),
                         "Repair the receiver, and run `kvctl webhook test " + key.name + "`."});
  }
}

}  // namespace keelson::kvctl
