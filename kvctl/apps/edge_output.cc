#include "kvctl/apps/edge_output.h"

#include <ostream>

#include "absl/strings/str_cat.h"
#include "base/escape.h"
#include "base/json.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/model/codec.h"
#include "cluster/model/job_records.h"
#include "cluster/status/problem.h"

namespace keelson::kvctl {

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

std::string DestinationText(const model::Route& route) {
  return route.spec.redirect.value_or(absl::StrCat(route.service, ":", route.spec.port));
}

bool PrintRoutes(const std::vector<model::RouteState>& states, std::ostream& out) {
  bool serve = true;
  for (const model::RouteState& state : states) {
    out << state.url() << " -> " << DestinationText(state.route)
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
  std::ostream& out = session.invocation().err();
  if (!view.ok()) {
    out << "can't read the state of routes and jobs: " << view.status().message() << "\n";
    return;
  }
  PrintRoutes(RouteStatesOf(*view, app, quiet.now()), out);
  for (const auto& [key, status] : view->records().Of<model::ScheduleStatus>()) {
    if (key.scope != app.str()) continue;
    out << "job " << key.name << ": "
        << (status.next ? "next run " + MomentText(*status.next) : "not scheduled") << "\n";
  }
  for (const status::Problem& problem : status::ProblemsOf(*view, quiet.now())) {
    if (problem.app == app && (problem.kind == status::Kind::kJobFailed || problem.IsOfBackup()))
      out << EscapeMessage(problem.cause) << "\n";
  }
}

}  // namespace keelson::kvctl
