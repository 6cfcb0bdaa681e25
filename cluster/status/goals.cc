#include "cluster/status/goals.h"

#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "cluster/mirror/controllers/status.h"
#include "cluster/model/dns_records.h"
#include "cluster/model/mirror.h"
#include "cluster/model/move.h"
#include "cluster/status/problem.h"

namespace keelson::status {
namespace {

bool HasWorkingEngine(const model::ClusterView& view, const std::string& host) {
  if (!view.IsLive(host)) return false;
  const std::optional<model::HostInfo>& info = view.hosts().at(host).info;
  return info && !HasFailed(info->conditions.engine);
}

// Such a container progresses only if the owner of its network does, and that one may be stopped.
bool AwaitsNetworkOwner(const model::ClusterView& view, const model::Allocation& allocation) {
  const model::NamespaceMode& mode = allocation.spec->network_mode;
  if (mode.kind != model::NamespaceMode::Kind::kService) return false;
  return absl::c_none_of(view.TasksOf(allocation.app()), [&mode](const auto* entry) {
    const model::Task& owner = entry->second;
    return owner.allocation && owner.allocation->service() == mode.name && owner.status &&
           owner.status->ready();
  });
}

// Whether a container of `app` is stopping, or is starting on another host without a problem.
bool IsLeaving(const model::ClusterView& view, const model::AppId& app, const std::string& host,
               model::Millis now) {
  std::set<std::string> failing;
  for (const Problem& problem : ServiceProblemsOf(view, app, now)) {
    if (problem.kind == Kind::kServiceFailing) failing.insert(problem.service);
  }
  return absl::c_any_of(view.TasksOf(app), [&](const auto* entry) {
    const model::Task& task = entry->second;
    if (!HasWorkingEngine(view, entry->first.host)) return false;
    if (!task.allocation) return !task.unreadable && entry->first.host == host;
    if (entry->first.host == host || task.allocation->stopped || task.allocation->is_job() ||
        failing.contains(task.allocation->service()) || AwaitsNetworkOwner(view, *task.allocation))
      return false;
    if (!task.status) return true;
    const model::Phase phase = task.status->phase;
    return !task.status->ready() && !task.status->failing() && phase != model::Phase::kComplete &&
           phase != model::Phase::kFailed && phase != model::Phase::kStopped;
  });
}

// Whether services that a move has stopped may still start on the host.
bool AwaitsMovedServices(const model::ClusterView& view, const std::string& host,
                         model::Millis now) {
  constexpr model::Millis kPlacedWithin = 10'000;  // After the move has been undone.
  using Phase = model::Move::Phase;
  for (const auto& [id, move] : view.records().Of<model::Move>()) {
    const bool may_return =
        move.phase == Phase::kStopping ||
        (move.phase == Phase::kUndone && move.stopped && now < move.since + kPlacedWithin);
    if (may_return && move.from == host) return true;
    if (move.to == host && move.has_switched() && !move.is_finished()) return true;
  }
  return absl::c_any_of(view.records().Of<model::Mirror>(), [&](const auto& entry) {
    const model::Mirror& mirror = entry.second;
    if (mirror.handing_over) return mirror.primary == host || mirror.copy == host;
    return mirror.primary == host && mirror.move_error && now < mirror.version + kPlacedWithin;
  });
}

std::string StepOfConversion(const model::Move& move) {
  if (move.is_finished()) return "the old copies are going to the trash";
  if (move.has_switched()) return "the services start on the converted volumes";
  return absl::StrCat("an earlier conversion is under way, which `kvctl volume cancel ",
                      move.volumes.begin()->first, "` undoes");
}

// An earlier request's conversion is about to change the number of copies. Until the old copies are
// discarded, a removal or a move of the converted volumes is refused.
GoalState ConversionsEnded(const model::ClusterView& view, const model::AppId& app) {
  for (const auto& [id, move] : view.records().Of<model::Move>()) {
    if (move.kind != model::Move::Kind::kConvert || !move.apps().contains(app) ||
        move.phase == model::Move::Phase::kUndone || move.volumes.empty() ||
        model::FindMoveOf(view, move.volumes.begin()->first) != id.name)
      continue;
    const std::string step = StepOfConversion(move);
    // A host need not report while it copies a large volume to the trash.
    const bool is_working = move.is_finished() && HasWorkingEngine(view, move.to);
    return UnderWay{
        .steps = {step},
        .progress = view.RevisionOf(model::KeyFor<model::MoveReport>({id.name, move.to})),
        .timeout = absl::Minutes(is_working ? 30 : 3),
        .error = absl::DeadlineExceededError(
            absl::StrCat(step, ", but ", move.to, " reports no progress; see `kvctl doctor`"))};
  }
  return Reached();
}

// Visitors keep coming to the host until the provider has accepted its successor.
GoalState EntryAddressesLeft(const model::ClusterView& view, const std::string& host) {
  const auto* const report = view.records().Find<model::EntryReport>({.scope = host});
  if (!view.IsLive(host)) return Reached();
  for (const auto& [key, entry] : view.records().Of<model::EntryAddress>()) {
    const auto* const assignment = view.records().Find<model::EntryAssignment>(key);
    if (assignment == nullptr) continue;
    const bool is_assigned = assignment->hosts.contains(host);
    const bool may_be_former =
        entry.method == model::EntryAddress::Method::kDns
            ? !assignment->applied && (entry.hosts.empty() || entry.hosts.contains(host))
            : report != nullptr && report->held.contains(key.name);
    if (!is_assigned && !may_be_former) continue;
    const std::string step =
        absl::StrCat("the entry address ", key.name, " may still lead to ", host);
    const absl::Status error = absl::FailedPreconditionError(
        absl::StrCat(step, ": ",
                     assignment->error.value_or(is_assigned ? "no other host can take it"
                                                            : "the provider is slow"),
                     "; see `kvctl entry ls`"));
    if (is_assigned || assignment->error) return Blocked{error, absl::Seconds(15)};
    return UnderWay{.steps = {step}, .timeout = absl::Seconds(90), .error = error};
  }
  return Reached();
}

}  // namespace

std::vector<model::ServiceId> RemainingOn(const model::ClusterView& view, const std::string& host) {
  std::vector<model::ServiceId> remaining;
  for (const auto* const entry : view.TasksOn(host)) {
    const model::Task& task = entry->second;
    if (task.status && task.status->phase == model::Phase::kComplete) continue;
    if (const model::SlotId* const slot = task.slot()) remaining.push_back(slot->service);
  }
  return remaining;
}

GoalState Drained(const model::ClusterView& view, const std::string& host, model::Millis now) {
  const std::vector<model::ServiceId> remaining = RemainingOn(view, host);
  if (remaining.empty() && AwaitsMovedServices(view, host, now)) {
    return Blocked{absl::FailedPreconditionError(absl::StrCat(
                       "a move has stopped services that may still start on ", host,
                       "; see `kvctl volume moves`, and repeat the drain after its end")),
                   absl::Minutes(1)};
  }
  if (remaining.empty()) return EntryAddressesLeft(view, host);
  if (!view.scheduler()) return UnderWay();
  absl::Duration pause;  // The scheduler may wait for so long between two replicas.
  std::set<model::AppId> apps;
  for (const auto* const entry : view.TasksOn(host)) {
    if (!entry->second.allocation) continue;
    const auto& update = entry->second.allocation->spec->deploy.update_config;
    pause = std::max(pause, update.delay);
  }
  for (const model::ServiceId& service : remaining) {
    if (apps.insert(service.app).second && IsLeaving(view, service.app, host, now))
      return UnderWay();
  }
  return Blocked{absl::AbortedError(absl::StrCat(remaining.size(), " containers stay on ", host)),
                 pause + absl::Seconds(15)};
}

GoalState Removed(const model::ClusterView& view, const model::AppId& app) {
  const auto found = view.apps().find(app);
  if (found != view.apps().end() && found->second.desired) {
    return Blocked{absl::AbortedError(
        absl::StrCat("another user has deployed ", app.str(), " again before it was removed"))};
  }
  const auto exists = [&view](const auto* entry) {
    return entry->second.status && view.IsLive(entry->first.host);
  };
  return ReachedIf(found == view.apps().end() && absl::c_none_of(view.TasksOf(app), exists));
}

GoalState Mirrored(const model::ClusterView& view, const model::AppId& app) {
  UnderWay work{.timeout = absl::Minutes(3)};
  for (const mirror::Warning& warning : mirror::WarningsIn(view)) {
    if (warning.app != app || warning.kind == mirror::Warning::Kind::kNotice) continue;
    work.error = absl::FailedPreconditionError(absl::StrCat(warning.text, ". ", warning.advice));
    if (warning.kind == mirror::Warning::Kind::kBlocked)
      return Blocked{work.error, absl::Seconds(3)};
    work.steps.push_back(warning.text);
  }
  return work.steps.empty() ? ConversionsEnded(view, app) : work;
}

}  // namespace keelson::status
