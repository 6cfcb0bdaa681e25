#include "cluster/backup/coordinator.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "cluster/backup/procedures.h"
#include "cluster/model/move.h"

namespace keelson::backup {
namespace {

using Request = model::BackupRequest;

bool IsBackupDue(const model::CoveredVolume& volume, model::Millis now) {
  constexpr model::Millis kFirstRetry = 300'000;
  const auto due = volume.Due();
  if (!due || (*due > now && !volume.failed)) return false;
  if (!volume.failed) return true;
  const model::BackupAttempt& last = *volume.failed;
  return now >= last.time + (kFirstRetry << std::clamp<int64_t>(last.failures - 1, 0, 10)) ||
         now >= volume.rule->schedule->NextAfter(last.time);
}

// The switch of a move voids a running backup. But a move may copy, or wait for a job, for days.
bool WaitsForMove(const model::ClusterView& view, const std::string& volume, model::Millis now) {
  constexpr model::Millis kMaxWaitForCopy = 1'800'000;
  const auto id = FindMoveOf(view, volume);
  if (!id) return false;
  const model::Move& move = *view.records().Find<model::Move>({*id});
  return move.kind != model::Move::Kind::kCopy || move.phase != model::Move::Phase::kCopying ||
         now < move.since + kMaxWaitForCopy;
}

// Returns the name of the request, if a user waits for the backup in progress.
std::optional<std::string> RunningBackupOf(const model::ClusterView& view,
                                           const model::AppId& app) {
  for (const auto& [name, request] : view.records().Of<Request>()) {
    if (name.scope == app.str() && request.kind == Request::Kind::kBackup &&
        request.state == Request::State::kRunning)
      return name.name;
  }
  return std::nullopt;
}

Future<Done> RunProcedure(Run& run) {
  const Request& request = run.request();
  const bool needs_release =
      request.kind == Request::Kind::kBackup || request.kind == Request::Kind::kDrill;
  if (needs_release && !run.release())
    co_return absl::NotFoundError(
        absl::StrCat("there is no application ", run.app().str(), "; deploy it with `kvctl up`"));
  if ((needs_release && request.target) ||
      (request.from && request.kind != Request::Kind::kRestore))
    co_return absl::InvalidArgumentError(
        "this kind of request works only on the application's own repository");
  KEELSON_AWAIT_OK(run.Begin());
  // In the order of Request::Kind.
  constexpr std::array kProcedures = {BackUp, ListBackups, Restore, Drill, RestoreFile};
  KEELSON_AWAIT_RESULT(result, kProcedures[static_cast<size_t>(request.kind)](run));
  co_return result;
}

}  // namespace

std::optional<Request> DueRequest(const model::ClusterView& view, const model::AppId& app,
                                  model::Millis now) {
  constexpr model::Millis kMaxWaitForRollout = 600'000;
  const model::Release* const release = ActiveRelease(view, app);
  if (release == nullptr) return std::nullopt;
  if (view.records().Find<model::BackupSetting>({}) == nullptr &&
      !BackupSpecOf(release->application).value_or(model::BackupSpec()).target)
    return std::nullopt;
  const auto& rollout = view.apps().at(app).status;
  if (!rollout || (rollout->step == model::RolloutStatus::Step::kRolling &&
                   now < rollout->since + kMaxWaitForRollout))
    return std::nullopt;
  const model::BackupCoverage coverage = CoverageOf(view, app);
  Request backup;
  Request drill{.kind = Request::Kind::kDrill};
  for (const auto& [name, volume] : coverage.volumes) {
    if (WaitsForMove(view, name, now)) return std::nullopt;
    if (IsBackupDue(volume, now)) backup.volumes.insert(name);
    if (!coverage.drill || !volume.newest || !CanDrill(volume)) continue;
    const auto due = coverage.drill->NextAfter(volume.drill ? volume.drill->time : 0);
    if (due && *due <= now) drill.volumes.insert(name);
  }
  // The two take turns if both are always due.
  const bool has_untried_backup = absl::c_any_of(drill.volumes, [&](const std::string& name) {
    const model::CoveredVolume& volume = coverage.volumes.at(name);
    return !volume.drill || volume.drill->time < volume.newest->time;
  });
  if (!backup.volumes.empty() && !has_untried_backup) return backup;
  return drill.volumes.empty() ? std::nullopt : std::optional(drill);
}

void Coordinator::Reconcile() {
  if (!leader_.fence()) return;
  for (const auto& [name, status] : leader_.view.records().Of<model::BackupStatus>()) {
    const model::AppId app(name.scope);
    if (status.running.empty() || !name.name.empty() || busy_.contains({app, Lane::kWork}))
      continue;
    if (OrdersOfBackup(leader_.view, app).empty()) {
      scope_.Spawn(NoteInterruption(app, status.target));
    } else {
      scope_.Spawn(Execute(app, RunningBackupOf(leader_.view, app),
                           {.volumes = status.running, .state = Request::State::kRunning}));
    }
  }
  for (const auto& [name, request] : leader_.view.records().Of<Request>()) {
    if (request.state <= Request::State::kRunning)
      scope_.Spawn(Execute(model::AppId(name.scope), name.name, request));
  }
  StartDueRuns();
}

void Coordinator::StartDueRuns() {
  constexpr int kMaxScheduled = 4;
  const auto now = client::EventLoop(leader_.client).Now();
  if (now < next_check_) return;
  next_check_ = now + absl::Seconds(5);
  for (const auto& [app, records] : leader_.view.apps()) {
    if (scheduled_ == kMaxScheduled) return;
    if (auto request = DueRequest(leader_.view, app, leader_.now()))
      scope_.Spawn(Execute(app, std::nullopt, *std::move(request)));
  }
}

agent::Background Coordinator::Execute(model::AppId app, std::optional<std::string> name,
                                       Request request) {
  const std::pair lane(app, request.kind == Request::Kind::kList ? Lane::kList : Lane::kWork);
  if (!busy_.insert(lane).second) co_return;
  if (!name) ++scheduled_;
  Run run(leader_, app, name, std::move(request));
  KEELSON_AWAIT_RESULT(result, RunProcedure(run));
  if (!result.ok()) {
    // Further lines are the output of the user's commands.
    const absl::string_view cause = result.status().message();
    leader_.log.Warn("a backup, restore or drill has failed",
                     absl::UnknownError(cause.substr(0, cause.find('\n'))),
                     JsonObject().Text("application", app.str()));
  }
  KEELSON_AWAIT(run.End(result.status()));
  if (!name) --scheduled_;
  busy_.erase(lane);
}

agent::Background Coordinator::NoteInterruption(model::AppId app, std::string target) {
  const std::pair lane(app, Lane::kWork);
  if (!busy_.insert(lane).second) co_return;
  Run run(leader_, app, std::nullopt, {.target = std::move(target)});
  for (const std::string& volume : std::exchange(run.status().running, {}))
    NoteAttempt(absl::AbortedError("the scheduler leader changed meanwhile"), leader_.now(),
                &run.status().failed[volume]);
  KEELSON_AWAIT(run.SaveStatus());
  KEELSON_AWAIT(run.End(absl::OkStatus()));
  busy_.erase(lane);
}

}  // namespace keelson::backup
