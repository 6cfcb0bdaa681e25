#include "kvctl/apps/target.h"

#include <ostream>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_join.h"
#include "base/try.h"
#include "cluster/control/apps/jobs.h"
#include "cluster/control/apps/known_services.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/deploy/service_selection.h"
#include "cluster/model/job_records.h"
#include "kvctl/apps/project_flags.h"

namespace keelson::kvctl {
namespace {

bool IsVariableOn(const compose::Project& project, const std::string& name) {
  const auto found = project.variables.find(name);
  bool on = false;
  return found != project.variables.end() && absl::SimpleAtob(found->second, &on) && on;
}

// Sets the application and the project.
absl::Status LoadTarget(const Invocation& invocation, Target* target) {
  const ParsedFlags& flags = invocation.flags();
  const bool has_name = !flags.String("project-name").empty();
  if (!has_name || (invocation.is_compose() && flags.Given("file"))) {
    std::vector<std::string> services;
    // kvctl's own verbs also accept a service that only the cluster still has.
    for (const std::string& name : target->named) {
      if (invocation.is_compose() && !absl::StrContains(name, "-run-")) services.push_back(name);
    }
    auto project = LoadProject(invocation, services);
    if (project.ok()) {
      target->app = model::AppId(project->name);
      target->project = *std::move(project);
      return absl::OkStatus();
    }
    if (!absl::IsNotFound(project.status())) {
      return absl::InvalidArgumentError(project.status().message());
    }
  }
  const auto app = ProjectName(invocation);
  if (!app.ok()) return absl::InvalidArgumentError(app.status().message());
  target->app = *app;
  return absl::OkStatus();
}

control::ServiceNames DefaultServices(const Invocation& invocation, const Target& target) {
  const model::ApplicationSpec deployed = target.deployed.value_or(model::ApplicationSpec());
  if (!invocation.is_compose() || !target.project) return control::NamesOfServices(deployed);
  control::ServiceNames names;
  if (RemovesOrphans(invocation, *target.project)) names = OrphansOf(*target.project, deployed);
  for (const auto& [name, service] : target.project->model.MembersOf("services"))
    names.insert(name);
  return names;
}

// To Docker Compose, a container of `run` is an orphan once it has exited.
absl::Status HandleEndedJobs(const Session& session, const compose::Project& project) {
  const Invocation& invocation = session.invocation();
  const model::AppId app(project.name);
  KEELSON_TRY_VALUE(view, control::ReadAppView(session.context(), app).Get());
  control::ServiceNames jobs;
  std::vector<std::string> names;
  for (const control::Container& one : control::ContainersIn(view, app)) {
    if (!one.allocation.is_job() || !control::HasExited(one.status) ||
        one.allocation.spec->labels.contains(model::kScheduleLabel))
      continue;
    jobs.insert(one.allocation.service());
    names.push_back(one.name);
  }
  if (jobs.empty()) return absl::OkStatus();
  if (!RemovesOrphans(invocation, project) || invocation.flags().IsOn("dry-run")) {
    if (IsVariableOn(project, "COMPOSE_IGNORE_ORPHANS")) return absl::OkStatus();
    invocation.err() << "Warning: " << app.str()
                     << " has orphan containers of `run`: " << absl::StrJoin(names, ", ")
                     << "; --remove-orphans removes them\n";
    return absl::OkStatus();
  }
  for (const std::string& job : jobs) {
    const absl::Status removed = control::RemoveJob(session.context(), {app, job}).Get().status();
    if (!removed.ok() && !absl::IsNotFound(removed)) return removed;
  }
  return control::WaitUntilRemoved(session.context(), app, jobs).Get().status();
}

}  // namespace

absl::StatusOr<Target> FindTarget(const Session& session, std::vector<std::string> named,
                                  bool may_be_absent) {
  const Invocation& invocation = session.invocation();
  KEELSON_TRY_VALUE(timeout, StopTimeoutOf(invocation.flags()));
  Target target{.named = std::move(named)};
  KEELSON_TRY(LoadTarget(invocation, &target));
  KEELSON_TRY_VALUE(view, control::ReadCluster(session.context(), target.app).Get());
  if (const model::Release* const release = control::CurrentRelease(view, target.app)) {
    target.deployed = release->application;
  }
  if (!invocation.is_compose() || !target.project) {
    KEELSON_TRY(control::CheckServicesExist(view, target.app, target.named));
  }
  const bool is_absent = !target.deployed && view.TasksOf(target.app).empty();
  if (is_absent && !invocation.is_compose() && !may_be_absent) {
    return control::NoSuchApplication(target.app);
  }
  target.selection = {target.app, {target.named.begin(), target.named.end()}, timeout};
  if (target.named.empty()) target.selection.services = DefaultServices(invocation, target);
  return target;
}

absl::StatusOr<std::optional<int64_t>> StopTimeoutOf(const ParsedFlags& flags) {
  if (!flags.Has("timeout") || !flags.Given("timeout")) return std::nullopt;
  constexpr int64_t kYear = int64_t{365} * 24 * 3600;
  const int64_t seconds = flags.Int("timeout");
  // To Docker, a negative time means no limit.
  return seconds < 0 ? kYear : std::min(seconds, kYear);
}

control::ServiceNames OrphansOf(const compose::Project& project,
                                const model::ApplicationSpec& deployed) {
  control::ServiceNames orphans = control::NamesOfServices(deployed);
  for (const auto& [name, service] : project.model.MembersOf("services")) orphans.erase(name);
  for (const std::string& name : project.disabled) orphans.erase(name);
  return orphans;
}

model::VolumeSpecs VolumesOfFile(const compose::Project& project) {
  std::set<std::string> mounted;
  for (const auto& [name, service] : project.model.MembersOf("services")) {
    for (const JsonValue& mount : service.ItemsOf("volumes")) {
      if (mount.TextOf("type") == "volume") mounted.insert(mount.TextOf("source"));
    }
  }
  model::VolumeSpecs volumes;
  for (const auto& [key, volume] : project.model.MembersOf("volumes")) {
    const bool external = volume.BoolOf("external");
    if (external || mounted.contains(key)) volumes[volume.TextOf("name", key)].external |= external;
  }
  return volumes;
}

bool RemovesOrphans(const Invocation& invocation, const compose::Project& project) {
  const ParsedFlags& flags = invocation.flags();
  if (!flags.Has("remove-orphans")) return false;
  if (flags.Given("remove-orphans")) return flags.Bool("remove-orphans");
  return invocation.is_compose() && IsVariableOn(project, "COMPOSE_REMOVE_ORPHANS");
}

absl::StatusOr<control::ServiceNames> OrphansToRemove(const Session& session,
                                                      const compose::Project& project) {
  const Invocation& invocation = session.invocation();
  const model::AppId app(project.name);
  KEELSON_TRY_VALUE(stored, control::ReadApplication(session.context(), app).Get());
  if (stored.DesiredRelease() == nullptr) return control::ServiceNames();
  if (invocation.is_compose()) KEELSON_TRY(HandleEndedJobs(session, project));
  control::ServiceNames orphans = OrphansOf(project, stored.DesiredRelease()->application);
  if (RemovesOrphans(invocation, project)) return orphans;
  if (!orphans.empty() && !IsVariableOn(project, "COMPOSE_IGNORE_ORPHANS")) {
    invocation.err() << "Warning: " << app.str() << " has services that the compose file lacks: "
                     << absl::StrJoin(orphans, ", ") << "; --remove-orphans removes them\n";
  }
  return control::ServiceNames();
}

absl::Status WarnOfUnconfirmedStops(const Session& session, const Target& target) {
  KEELSON_TRY_VALUE(view, control::ReadAppView(session.context(), target.app).Get());
  std::set<std::pair<std::string, std::string>> unconfirmed;
  for (const auto* const entry : view.TasksOf(target.app)) {
    const std::string& service = entry->second.slot()->service.name;
    if (target.selection.services.contains(service) && !view.IsLive(entry->first.host))
      unconfirmed.emplace(entry->first.host, service);
  }
  for (const auto& [host, service] : unconfirmed) {
    session.invocation().err() << "Warning: " << host << " is lost, so containers of " << service
                               << " may run there until its agent returns\n";
  }
  return absl::OkStatus();
}

absl::Status Interrupted() { return absl::CancelledError("interrupted"); }

ExitCode Conclude(const Session& session, const absl::StatusOr<int>& code) {
  const Invocation& invocation = session.invocation();
  if (code.ok()) return static_cast<ExitCode>(*code);
  if (code.status() == Interrupted()) {
    invocation.err() << "\nInterrupted; `kvctl ps` shows the state of the containers.\n";
    return invocation.is_compose() ? kComposeInterrupted : kUnknown;
  }
  // A refusal by the store or an agent has an outcome, and may need advice.
  const bool is_own = client::OutcomeOf(code.status()) == client::Outcome::kUnknown;
  if (is_own && absl::IsInvalidArgument(code.status())) return Misused(invocation, code.status());
  return session.ReportFailedChange(code.status());
}

}  // namespace keelson::kvctl
