#include "cluster/schedule/moves.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "cluster/model/inventory.h"
#include "cluster/model/task_output.h"
#include "cluster/schedule/move_plan.h"
#include "cluster/schedule/mutants.h"

namespace keelson::schedule {
namespace {

class MoveController {
 public:
  MoveController(const model::ClusterView& view, const std::string& id, model::Millis now,
                 Decision* decision)
      : view_(view),
        id_(id),
        stored_(*view.records().Find<model::Move>({id})),
        now_(now),
        decision_(*decision),
        move_(stored_) {}

  void Reconcile(int64_t round) {
    constexpr model::Millis kRetention = kMinute * 60 * 24;
    const std::string key = model::KeyFor<model::Move>({id_});
    if (view_.unreadable().contains(key)) return;
    change_.unchanged[key] = view_.RevisionOf(key);
    change_.writes.push_back({key});
    if (move_.is_finished()) {
      if (!HasLasted(kRetention)) return;
    } else {
      move_.has_switched() ? AfterSwitch() : BeforeSwitch(round);
      if (move_ == stored_) return;
      change_.writes.front().value = ToJson(move_);
    }
    decision_.actions.push_back({std::move(change_), Cause::kVolumeMoves});
  }

 private:
  using Phase = model::Move::Phase;
  static constexpr model::Millis kMinute = 60000;

  model::MoveReport ReportOf(const std::string& host) const {
    const auto* const report = view_.records().Find<model::MoveReport>({id_, host});
    return report != nullptr ? *report : model::MoveReport();
  }

  bool HasLasted(model::Millis time) {
    if (now_ >= move_.since + time) return true;
    decision_.RunAgainAt(move_.since + time);
    return false;
  }

  void Enter(Phase phase, std::optional<std::string> error = std::nullopt) {
    move_.phase = phase;
    move_.since = now_;
    if (error) move_.keep_old = true;
    move_.error = std::move(error);
  }

  std::optional<std::string> ProblemOfHost(const std::string& host) const {
    if (!view_.IsLive(host)) return host + " was lost";
    if (const auto error = ReportOf(host).error) return absl::StrCat(host, ": ", *error);
    return std::nullopt;
  }

  std::optional<std::string> ReasonToUndo() const {
    if (move_.cancelled) return "a user cancelled the move";
    if (auto problem = ProblemOfHost(move_.to)) return problem;
    const model::HostView& target = view_.hosts().at(move_.to);
    if (move_.kind == model::Move::Kind::kCopy &&
        target.settings.availability != model::Availability::kActive)
      return move_.to + (target.drained() ? " was drained meanwhile" : " was cordoned meanwhile");
    if (model::NeedsSource(view_, move_)) {
      if (auto problem = ProblemOfHost(*move_.from)) return problem;
    }
    for (const auto& [name, volume] : move_.volumes) {
      const model::Volume newest = model::NewestVolume(view_, name).value_or(model::Volume());
      if (!volume.MayReplace(newest) || view_.resources().unreadable_volumes().contains(name))
        return "another copy of " + name + " has become the valid one";
      if (move_.kind == model::Move::Kind::kRestore) continue;
      if (newest.removed || model::IsMissing(view_, name, newest))
        return "the data of " + name + " has disappeared";
    }
    return std::nullopt;
  }

  void BeforeSwitch(int64_t round) {
    // A host remembers a switch that the restored store has lost.
    if (model::HasSwitched(view_, move_)) return Switch();
    if (auto reason = ReasonToUndo()) return Enter(Phase::kUndone, std::move(reason));
    if (move_.phase == Phase::kCopying) return StopIfPrepared(round);
    if (std::exchange(move_.round, round) != round) return;
    if (model::NeedsSource(view_, move_) && ReportOf(*move_.from).sealed != move_.round) {
      if (HasLasted(15 * kMinute))
        Enter(Phase::kUndone, "the containers on " + *move_.from + " did not stop in 15 minutes");
      return;
    }
    if (ReportOf(move_.to).complete == move_.round || kMutantSwitchBeforeLastPass) Switch();
  }

  void StopIfPrepared(int64_t round) {
    if (!ReportOf(move_.to).prepared || model::FindJobOn(view_, move_)) return;
    // The applications may have changed since the request.
    const std::set<std::string> others = AddUsers(view_, &move_);
    if (!others.empty() && move_.kind == model::Move::Kind::kCopy)
      return Enter(Phase::kUndone,
                   "its services have begun to use " + *others.begin() + "; try again");
    if (const auto after = ForecastMove(view_, move_, now_); !after.ok())
      return Enter(Phase::kUndone, std::string(after.status().message()));
    move_.round = round;
    move_.stopped = now_;
    Enter(Phase::kStopping);
  }

  void Switch() {
    for (const auto& [name, volume] : move_.volumes) {
      const std::optional<model::Volume> newest = model::NewestVolume(view_, name);
      if (newest && newest->IsNewerThan(volume.next)) continue;
      const std::string key = model::VolumeKey(name);
      // The view may still have the revision at which this scheduler deleted the record.
      const bool exists =
          view_.resources().volumes().contains(name) || view_.unreadable().contains(key);
      change_.unchanged[key] = exists ? view_.RevisionOf(key) : 0;
      // The request of an older kvctl has no host names, and neither has an older backup.
      model::Volume next = volume.next;
      if (newest) next.hostnames.insert(newest->hostnames.begin(), newest->hostnames.end());
      change_.writes.push_back({key, ToJson(next)});
    }
    Enter(Phase::kSwitched);
  }

  // Null if the slot has no reported container.
  const model::TaskStatus* StatusOf(const model::SlotId& slot) const {
    for (const auto* const entry : view_.TasksOf(slot.app())) {
      const auto& [id, task] = *entry;
      if (!task.allocation || task.allocation->slot != slot || !task.status) continue;
      const bool is_former = id.host == move_.from && id.host != move_.to;
      if (task.status->phase == model::Phase::kComplete || (!is_former && view_.IsLive(id.host)))
        return &*task.status;
    }
    return nullptr;
  }

  // The new copy may have been written to, so a failure from here on undoes nothing.
  void AfterSwitch() {
    if (auto problem = ProblemOfHost(move_.to)) return Enter(Phase::kDone, std::move(problem));
    if (move_.cancelled) return Enter(Phase::kDone, "a user cancelled the wait for the services");
    if (move_.phase == Phase::kSwitched) {
      if (ReportOf(move_.to).committed) Enter(Phase::kStarting);
      return;
    }
    bool any_ready = false;
    std::optional<std::string> awaited;
    for (const model::SlotId& slot : move_.slots) {
      if (DesiredSpecOf(view_, slot) == nullptr) continue;
      if (view_.apps().at(slot.app()).desired->IsStopped(slot.service.name)) continue;
      const model::TaskStatus* const found = StatusOf(slot);
      const model::TaskStatus status = found != nullptr ? *found : model::TaskStatus();
      if (status.failing() || (status.phase == model::Phase::kFailed && !status.refused()))
        return Enter(Phase::kDone, absl::StrCat(slot.ToString(),
                                                " fails: ", model::WithoutOutput(status.message)));
      any_ready |= status.ready();
      if (!status.ready() && status.phase != model::Phase::kComplete) awaited = slot.ToString();
    }
    if (!awaited) {
      move_.keep_old |= !any_ready;
      Enter(Phase::kDone);
    } else if (HasLasted(15 * kMinute)) {
      Enter(Phase::kDone, *awaited + " was not ready after 15 minutes");
    }
  }

  const model::ClusterView& view_;
  const std::string& id_;
  const model::Move& stored_;
  const model::Millis now_;
  Decision& decision_;
  model::Move move_;
  Transaction change_;
};

}  // namespace

Decision ReconcileMoves(const model::ClusterView& view, int64_t round, model::Millis now) {
  Decision decision;
  for (const auto& [id, move] : view.records().Of<model::Move>()) {
    MoveController(view, id.name, now, &decision).Reconcile(round);
    // The next move must see the capacity that this one takes.
    if (!decision.actions.empty()) break;
  }
  return decision;
}

}  // namespace keelson::schedule
