// The problems of releases, services and jobs.
#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "cluster/model/codec.h"
#include "cluster/model/host_health.h"
#include "cluster/model/job_records.h"
#include "cluster/model/route_health.h"
#include "cluster/model/task_health.h"
#include "cluster/status/app_health.h"
#include "cluster/status/mutants.h"
#include "cluster/status/sources.h"

namespace keelson::status {
namespace {

using RolloutStep = model::RolloutStatus::Step;

struct SlotHealth {
  std::vector<const model::Task*> tasks = {};  // Each has an allocation.
  const model::Waiting* waiting = nullptr;
  bool serves = false;
  bool is_complete = false;
  bool is_stopped = false;
};
// By number and host. Only a global service has one slot on each host; otherwise the host is empty.
using SlotHealths = std::map<std::pair<int64_t, std::string>, SlotHealth>;

std::map<std::string, SlotHealths> SlotsByService(const model::ClusterView& view,
                                                  const model::AppId& app) {
  std::map<std::string, SlotHealths> services;
  for (const auto* const entry : view.TasksOf(app)) {
    const auto& [id, task] = *entry;
    if (!task.allocation || task.allocation->is_job()) continue;
    const model::SlotId& name = task.allocation->slot;
    SlotHealth& slot = services[name.service.name][{name.number, name.is_global() ? id.host : ""}];
    slot.tasks.push_back(&task);
    slot.serves |= model::IsServing(view, id, task);
    slot.is_complete |= task.status && task.status->phase == model::Phase::kComplete;
    slot.is_stopped |= task.allocation->stopped;
  }
  const auto records = view.apps().find(app);
  if (records == view.apps().end() || !records->second.status) return services;
  for (const model::Waiting& waiting : records->second.status->waiting) {
    if (waiting.slot != model::SlotId::kGlobal && !records->second.jobs.contains(waiting.service))
      services[waiting.service][{waiting.slot, ""}].waiting = &waiting;
  }
  return services;
}

// Judges one service that should run.
struct ServiceCheck {
  const model::ClusterView& view;
  const model::RolloutStatus& rollout;
  const model::ServiceId id;
  const SlotHealths& slots;
  const model::Millis now;

  // `command` shows the details.
  Problem Make(Kind kind, const std::string& what, const std::string& why,
               const char* command) const {
    return {.kind = kind,
            .app = id.app,
            .service = id.name,
            .subject = "service " + id.ToString(),
            .cause = absl::StrCat(id.ToString(), " ", what, why.empty() ? "" : ": ", why),
            .advice = absl::StrCat("`kvctl ", command, " -p ", ShellWord(id.app.str()), " ",
                                   ShellWord(id.name), "` shows the details."),
            .what = what,
            .why = why};
  }

  const model::Waiting* FirstWaiting() const {
    const auto found = std::ranges::find(rollout.waiting, id.name, &model::Waiting::service);
    return found != rollout.waiting.end() ? &*found : nullptr;
  }

  std::optional<std::string> GroupOf(const SlotHealth& slot) const {
    for (const model::Task* const task : slot.tasks) {
      const std::string& host = task->allocation->host;
      if (!view.IsLive(host) || !OwnProblemsOf(view.hosts().at(host)).empty())
        return "services on " + host;
    }
    return std::nullopt;
  }

  bool Serves() const {
    return absl::c_any_of(slots, [](const auto& one) { return one.second.serves; });
  }

  // Whether clients can miss the service. It may also be new, or run once in each rollout.
  bool HasServed() const {
    const auto& releases = view.apps().at(id.app).releases;
    const auto good = releases.find(rollout.good.value_or(0));
    return good != releases.end() && good->second.application.services.contains(id.name) &&
           !rollout.one_offs.contains(id.name);
  }

  // The failure of a new container is reported as that of its release.
  bool IsOnTrial(const model::Task& task) const {
    constexpr model::Millis kOverdue = 120'000;
    // A rollout may wait without a limit for a service with data, and does not fail meanwhile.
    if (rollout.step == RolloutStep::kRolling && task.status->running &&
        FirstWaiting() != nullptr && now - task.status->since >= kOverdue)
      return false;
    const int64_t release = task.allocation->release;
    return release > rollout.good.value_or(0) ||
           (rollout.step == RolloutStep::kRollingBack && release == rollout.release);
  }

  // A slow crash loop is ready between its exits. A restarted agent reports no former exit code.
  bool IsBetweenCrashes(const model::TaskStatus& state) const {
    return state.ready() && state.restarts >= 3 && state.exit_code != 0 &&
           now - state.since < 60'000;
  }

  std::optional<Problem> Failing() const {
    for (const auto& [key, slot] : slots) {
      if (StoppedNetworkOwner(slot)) continue;  // It cannot start, and Down() names the cause.
      for (const model::Task* const task : slot.tasks) {
        const std::string& host = task->allocation->host;
        if (!task->status || task->allocation->stopped || !view.IsLive(host)) continue;
        const model::TaskStatus& state = *task->status;
        const bool fails =
            state.failing() || (state.phase == model::Phase::kFailed && !state.refused());
        if ((!fails && !IsBetweenCrashes(state)) || IsOnTrial(*task)) continue;
        const std::string why = fails ? state.message
                                      : absl::StrCat("exited ", state.restarts,
                                                     " times, last with code ", state.exit_code);
        Problem problem =
            Make(Kind::kServiceFailing, "fails on " + host, why, state.refused() ? "why" : "logs");
        problem.host = host;
        if (const auto outside = model::ProblemOf(view, *task->allocation))
          absl::StrAppend(&problem.cause, "; ", outside->message);
        return problem;
      }
    }
    return std::nullopt;
  }

  std::optional<Problem> Unplaced() const {
    for (const model::Waiting& waiting : rollout.waiting) {
      if (!waiting.unplaced || waiting.service != id.name) continue;
      Problem problem = Make(Kind::kServiceUnplaced, "fits on no host", waiting.reason, "why");
      if (const auto slot = slots.find({waiting.slot, ""}); slot != slots.end())
        problem.group = GroupOf(slot->second);
      return problem;
    }
    return std::nullopt;
  }

  std::optional<std::string> StoppedNetworkOwner(const SlotHealth& slot) const {
    if (slot.tasks.empty()) return std::nullopt;
    const model::NamespaceMode& mode = slot.tasks.front()->allocation->spec->network_mode;
    const bool is_stopped = mode.kind == model::NamespaceMode::Kind::kService &&
                            view.apps().at(id.app).desired->IsStopped(mode.name);
    return is_stopped ? std::optional(mode.name) : std::nullopt;
  }

  Problem NotReady(const SlotHealth& slot) const {
    std::string why = "the scheduler has placed no container";
    std::optional<model::TaskProblem> outside;
    const char* what = "has a replica that is not ready";
    const char* command = "why";
    for (const model::Task* const task : slot.tasks) {
      const std::string& host = task->allocation->host;
      const model::TaskStatus state = task->status.value_or(model::TaskStatus());
      why = absl::StrCat(PhaseName(state.phase), " on ", host, state.message.empty() ? "" : ", ",
                         state.message);
      if (!view.IsLive(host)) why = absl::StrCat("its host ", host, " is lost");
      if (!outside) outside = model::ProblemOf(view, *task->allocation);
      if (!state.ready() && state.restarts > 0 && view.IsLive(host)) command = "logs";
      if (state.ready() && view.IsLive(host)) what = "is not reachable for all clients";
    }
    if (slot.waiting != nullptr) why = slot.waiting->reason;
    Problem problem = Make(Kind::kServiceDown, what, outside ? outside->message : why, command);
    if (outside && outside->since != 0) problem.since = outside->since;
    problem.group = GroupOf(slot);
    // The alert of a failed first release says it all.
    problem.quiet = rollout.step == RolloutStep::kFailed && !rollout.good;
    if (!outside && (Serves() || !HasServed())) problem.alert_after = kSlowWorkAlertAfter;
    if (const auto owner = StoppedNetworkOwner(slot)) {
      problem.advice = absl::StrCat(
          "It shares the network of a stopped service. Run `kvctl start -p ",
          ShellWord(id.app.str()), " ", ShellWord(*owner), "`, or stop ", id.name, " too.");
      problem.quiet = true;
    }
    return problem;
  }

  // There is no grace period: each replacement of a container restarts the times in the records, so
  // they cannot show how long the service has been down. The alert waits instead.
  std::optional<Problem> Down() const {
    if (slots.empty()) return NotReady({.waiting = FirstWaiting()});
    const bool serves = Serves();
    // A rolling update takes replicas out of service on purpose.
    const bool is_updating = rollout.step == RolloutStep::kRolling && serves;
    for (const auto& [key, slot] : slots) {
      if (slot.serves || (slot.is_complete && slot.waiting == nullptr)) continue;
      // A lost host needs no container of a global service.
      if (serves && !key.second.empty() && !view.IsLive(key.second)) continue;
      Problem problem = NotReady(slot);
      if (!is_updating || problem.since) return problem;
    }
    return std::nullopt;
  }
};

void AddFailedRelease(const model::AppId& app, const model::RolloutStatus& rollout, Problems& out) {
  if (rollout.step != RolloutStep::kFailed && rollout.step != RolloutStep::kRollingBack &&
      rollout.step != RolloutStep::kRolledBack)
    return;
  std::string advice = "Remove the cause, and deploy again.";
  // If the scheduler has not rolled back, the former release may not understand the data.
  if (rollout.step == RolloutStep::kRolledBack && rollout.good) {
    absl::StrAppend(&advice, " To keep the release that runs, run `kvctl rollout undo -p ",
                    ShellWord(app.str()), " --to ", *rollout.good, "`.");
  }
  out.push_back({.kind = Kind::kReleaseFailed,
                 .app = app,
                 .subject = absl::StrCat("application ", app.str(), ", release ", rollout.release),
                 .cause = absl::StrCat("release ", rollout.release, " of ", app.str(),
                                       " has failed: ", rollout.message),
                 .advice = advice,
                 .since = rollout.since,
                 .occurrence = rollout.attempt,
                 .why = rollout.message});
}

// The release is not at fault, and the problems of its services normally have the cause. The alert
// waits, because the status is still the old one just after the services have recovered.
Problem FailedChange(const model::AppId& app, const model::RolloutStatus& rollout) {
  return {.kind = Kind::kReleaseFailed,
          .app = app,
          .subject = absl::StrCat("application ", app.str(), ", release ", rollout.release),
          .cause = absl::StrCat("the last change of ", app.str(), " has failed: ", rollout.message),
          .advice = "Remove the cause, and repeat the change.",
          .occurrence = rollout.attempt,
          .what = "has a change that failed",
          .why = rollout.message,
          .alert_after = InfoOf(Kind::kServiceDown).alert_after};
}

void AddFailedJobs(const model::ClusterView& view, Problems& out) {
  for (const auto& [key, job] : view.records().Of<model::ScheduleStatus>()) {
    const model::JobRun* const run = job.LastFailure();
    if (!job.error && run == nullptr) continue;
    const std::string name = absl::StrCat(key.scope, "/", key.name);
    Problem& problem = out.emplace_back(Problem{.kind = Kind::kJobFailed,
                                                .app = model::AppId(key.scope),
                                                .service = key.name,
                                                .subject = "job " + name});
    if (job.error) {
      problem.cause = absl::StrCat(name, ": ", *job.error);
      problem.advice = "Correct the schedule, and deploy again.";
      problem.what = "cannot run";
      problem.why = *job.error;
      continue;
    }
    const std::string words = absl::StrCat("-p ", ShellWord(key.scope), " ", ShellWord(key.name));
    problem.cause = absl::StrCat(name, ": ", run->name, ": ", model::Encode(run->state).text, ", ",
                                 run->message);
    problem.advice =
        absl::StrCat("`kvctl jobs logs ", words,
                     "` shows its output. To repeat it, run `kvctl jobs run ", words, "`.");
    problem.occurrence = run->started;
    if (run->state == model::JobRun::State::kUnknown) problem.what = "has an unknown result";
    problem.why = run->name + ": " + run->message;
  }
}

}  // namespace

ApplicationHealth HealthOf(const model::ClusterView& view, const model::AppId& app) {
  ApplicationHealth health;
  for (const auto* const entry : view.TasksOf(app)) {
    const model::Task& task = entry->second;
    if (!task.allocation) continue;
    const bool is_complete = task.status && task.status->phase == model::Phase::kComplete;
    health.completed += is_complete ? 1 : 0;
    health.stopped += !is_complete && task.allocation->stopped ? 1 : 0;
  }
  for (const auto& [service, slots] : SlotsByService(view, app)) {
    for (const auto& [key, slot] : slots) {
      if (slot.is_complete || slot.is_stopped) continue;
      ++health.expected;
      health.serving += slot.serves ? 1 : 0;
    }
  }
  return health;
}

Problems ServiceProblemsOf(const model::ClusterView& view, const model::AppId& app,
                           model::Millis now) {
  Problems problems;
  const auto found = view.apps().find(app);
  if (found == view.apps().end() || !found->second.desired) return problems;
  const model::AppView& records = found->second;
  const model::RolloutStatus rollout = records.status.value_or(model::RolloutStatus());
  const model::Release* const active = ActiveReleaseOf(records);
  if (!rollout.is_degraded() || active == nullptr) AddFailedRelease(app, rollout, problems);
  if (kMutantReadyReleaseTrusted && rollout.step == RolloutStep::kReady) return problems;

  const auto* const application = active != nullptr ? &active->application : records.application();
  if (application == nullptr) return problems;
  auto slots = SlotsByService(view, app);
  for (const auto& [name, spec] : application->services) {
    const auto scale = records.desired->scale.find(name);
    const int64_t replicas =
        scale != records.desired->scale.end() ? scale->second : ReplicasOf(*spec);
    if (records.desired->IsStopped(name) && !kMutantStoppedServiceIsDown) continue;
    if (replicas == 0 && !IsGlobal(*spec)) continue;
    const ServiceCheck check{view, rollout, {app, name}, slots[name], now};
    const size_t before = problems.size();
    if (auto failing = check.Failing()) problems.push_back(*std::move(failing));
    if (auto unplaced = check.Unplaced()) problems.push_back(*std::move(unplaced));
    if (problems.size() > before || spec->create_only) continue;
    if (auto down = check.Down()) problems.push_back(*std::move(down));
  }
  if (rollout.is_degraded() && problems.empty()) problems.push_back(FailedChange(app, rollout));
  return problems;
}

void AddApplicationProblems(const model::ClusterView& view, model::Millis now, Problems& out) {
  for (const auto& [app, records] : view.apps()) {
    for (Problem& problem : ServiceProblemsOf(view, app, now)) out.push_back(std::move(problem));
  }
  AddFailedJobs(view, out);
}

}  // namespace keelson::status
