#include "cluster/mirror/controllers/transitions.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "cluster/mirror/controllers/mutants.h"
#include "cluster/mirror/controllers/placement.h"
#include "cluster/model/move.h"

namespace keelson::mirror {
namespace {

using Image = model::MirrorReport::Image;

constexpr model::Millis kReleaseTimeout = 30'000;
constexpr model::Millis kReportTimeout = 45'000;

class Transitions {
 public:
  using Result = std::optional<MirrorChange>;

  Transitions(const Situation& situation, const std::string& name, const model::Mirror& mirror)
      : situation_(situation),
        view_(situation.view),
        name_(name),
        mirror_(mirror),
        primary_(FindMirrorReport(view_, name, mirror.primary)),
        copy_(FindMirrorReport(view_, name, mirror.copy)),
        placement_(view_, name, mirror),
        next_(mirror.Next(situation.now)) {}

  Result Decide() {
    if (mirror_.removed) return Delete();
    if (!mirror_.formatted) return Create();
    for (const auto rule :
         {&Transitions::DistrustCopy, &Transitions::FailOver, &Transitions::EndHandOver,
          &Transitions::Tidy, &Transitions::Retire, &Transitions::KeepOrphan,
          &Transitions::LeaveFailedEngine, &Transitions::LeaveFailedNetwork, &Transitions::Move,
          &Transitions::ReplaceCopy, &Transitions::Grow}) {
      if (Result change = (this->*rule)()) return change;
    }
    return std::nullopt;
  }

 private:
  Result Change(std::string cause) const { return MirrorChange{next_, std::move(cause)}; }

  Result Remove(std::string cause) {
    next_.removed = true;
    return Change(std::move(cause));
  }

  Result Pair(const std::optional<std::string>& host, std::string cause) {
    next_.copy = host;
    next_.epoch = next_.pairing = next_.version;
    next_.reversible = false;
    next_.problem.reset();
    return Change(std::move(cause));
  }

  Result Swap(std::string cause) {
    std::swap(next_.primary, *next_.copy);
    next_.epoch = next_.term = next_.version;
    next_.reversible = !IsUnfit(primary_, mirror_);
    next_.forced = false;
    next_.handing_over.reset();
    next_.move_to.reset();
    return Change(std::move(cause));
  }

  Result SetProblem(std::optional<std::string> problem) {
    if (problem == mirror_.problem) return std::nullopt;
    next_.problem = std::move(problem);
    return Change(next_.problem.value_or("the copy is back"));
  }

  Result GiveUpMove(const std::string& error) {
    next_.handing_over.reset();
    next_.move_to.reset();
    next_.move_error = error;
    return Change("the move has failed: " + error);
  }

  bool IsDrained(const std::string& host) const {
    return view_.hosts().contains(host) && view_.hosts().at(host).drained();
  }

  bool IsServing() const {
    return view_.IsLive(mirror_.primary) && primary_ != nullptr && primary_->mounted &&
           primary_->image == Image::kWhole && primary_->saved.record.epoch == mirror_.epoch &&
           !mirror_.handing_over;
  }

  bool CopyCanTakeOver() const {
    return copy_ != nullptr && view_.IsLive(*mirror_.copy) && copy_->image == Image::kWhole &&
           copy_->saved.pairing == mirror_.pairing && !situation_.awaits_hosts &&
           (IsCopyCurrent(view_, name_, mirror_) || kMutantStaleCopyPromoted);
  }

  // A job is never placed again, and a move relies on the generations of its volumes.
  bool IsBusy() const {
    const auto volumes = VolumesOfMirror(view_, name_);
    for (const auto* const entry : view_.TasksOn(mirror_.primary)) {
      const model::Task& task = entry->second;
      if (!task.allocation || !task.allocation->is_job() || !task.status || !task.status->running)
        continue;
      for (const model::DataMount& mount : DataOf(*task.allocation)) {
        if (volumes.contains(mount.name)) return true;
      }
    }
    return absl::c_any_of(view_.records().Of<model::Move>(), [this](const auto& move) {
      return !move.second.is_finished() && move.second.apps().contains(mirror_.app);
    });
  }

  // The record stays until every host has forgotten the mirror, or a report would bring it back.
  Result Delete() const {
    for (const auto& [key, host] : view_.records().Of<model::MirrorHost>()) {
      if (host.mirrors.contains(name_)) return std::nullopt;
    }
    return MirrorChange{std::nullopt, "no host has it any longer"};
  }

  // It has no data yet, so after any trouble another one takes its place.
  Result Create() {
    constexpr model::Millis kProblemShownFor = 20'000;
    constexpr model::Millis kErrorShownFor = 120'000;
    const model::Millis age = situation_.now - mirror_.version;
    if (!mirror_.copy) return age > kProblemShownFor ? Remove("it has found no hosts") : Result();
    if (!view_.IsLive(mirror_.primary) || !view_.IsLive(*mirror_.copy))
      return Remove("a host was lost during its creation");
    if (primary_ == nullptr || copy_ == nullptr) return std::nullopt;
    if (primary_->saved.filesystem_bytes > 0) {
      next_.formatted = true;
      return Change("it is formatted");
    }
    const bool fails = (primary_->error || copy_->error) && age > kErrorShownFor;
    return fails ? Remove("its creation has failed") : Result();
  }

  // The primary's agent may be down, and a failing disk may lose DRBD's own mark in a reboot.
  Result DistrustCopy() {
    const model::CopyState* const state = FindCopyState(view_, name_, mirror_);
    if (state == nullptr || !state->current || copy_ == nullptr ||
        copy_->failed_after != state->since)
      return std::nullopt;
    next_.epoch = next_.version;
    next_.reversible = false;
    return Change("the disk of the copy has failed");
  }

  Result FailOver() {
    if (!CopyCanTakeOver()) return std::nullopt;
    if (IsUnfit(primary_, mirror_)) return Swap("the primary's image is unusable");
    if (view_.IsLive(mirror_.primary)) return std::nullopt;
    // Its agent may only be restarting.
    if (copy_->sees_primary && !situation_.long_lost.contains(mirror_.primary)) return std::nullopt;
    return Swap("the primary is lost");
  }

  Result EndHandOver() {
    if (!mirror_.handing_over) return std::nullopt;
    if (!CopyCanTakeOver()) return GiveUpMove("the second copy was lost during the move");
    if (primary_ != nullptr && primary_->saved.record.handing_over == mirror_.handing_over &&
        !primary_->primary)
      return Swap("the primary has handed over");
    // Only containers that stop slowly need the long timeout, and the unmount waits for them.
    const bool is_held = primary_ != nullptr && primary_->error;
    if (situation_.now < *mirror_.handing_over + (is_held ? kReleaseTimeout : kHandOverTimeout))
      return std::nullopt;
    return GiveUpMove(absl::StrCat("a process on ", mirror_.primary, " still uses the volumes; ",
                                   "`docker ps --filter volume=NAME` there finds a container, and "
                                   "if it finds none, restart Docker there"));
  }

  Result Tidy() {
    if (!mirror_.reversible || FindCopyState(view_, name_, mirror_) == nullptr) return std::nullopt;
    next_.reversible = false;
    return Change("the new primary has started");
  }

  // The absence of volume records is not enough: a restored store may have lost them.
  Result Retire() {
    if (!mirror_.kept.empty() || situation_.awaits_hosts) return std::nullopt;
    const bool is_empty = primary_ != nullptr && primary_->saved.retired_term == mirror_.term;
    const bool is_gone = absl::c_all_of(mirror_.hosts(), [this](const std::string& host) {
      const model::MirrorReport* const report = FindMirrorReport(view_, name_, host);
      return report != nullptr ? report->image == Image::kMissing : !view_.hosts().contains(host);
    });
    if ((!is_empty && !is_gone) || !VolumesOfMirror(view_, name_).empty()) return std::nullopt;
    return Remove("it has no volumes");
  }

  // A restore of the store can bring back a removed mirror of which only a stale image is left. The
  // same state follows from a lost disk, so a user decides, who can read a kept image first.
  Result KeepOrphan() {
    if (situation_.awaits_hosts || primary_ == nullptr || primary_->image != Image::kMissing ||
        copy_ == nullptr || copy_->image < Image::kOutdated ||
        IsCopyCurrent(view_, name_, mirror_) || !VolumesOfMirror(view_, name_).empty())
      return std::nullopt;
    next_.kept.insert(*mirror_.copy);
    return Pair(std::nullopt, "only a stale image is left");
  }

  // After a failure it waits for a user, because each attempt may stop the services.
  Result BeginMove() {
    const auto reason = placement_.LastingObjection(mirror_.primary);
    if (!reason || mirror_.move_error) return std::nullopt;
    next_.move_to = placement_.ChoosePrimary();
    return next_.move_to ? Change("the primary " + *reason) : Result();
  }

  // The services are down already, so an earlier failure does not hold this move up.
  Result LeaveFailedEngine() {
    if (!IsServing() || mirror_.move_to || !placement_.AreServicesStranded() ||
        !CopyCanTakeOver() || placement_.ServiceObjection(*mirror_.copy))
      return std::nullopt;
    next_.move_to = mirror_.copy;
    next_.move_error.reset();
    return Change("the primary cannot start containers");
  }

  // The services still run, and each attempt stops them, so this waits for a user after a failure.
  Result LeaveFailedNetwork() {
    if (!IsServing() || mirror_.move_to || mirror_.move_error ||
        !placement_.AreServicesIsolated() || !CopyCanTakeOver() ||
        placement_.ServiceObjection(*mirror_.copy))
      return std::nullopt;
    next_.move_to = mirror_.copy;
    return Change("the primary's container network has failed");
  }

  // The services still run meanwhile.
  Result AwaitRelease() {
    if (situation_.now < mirror_.version + kReleaseTimeout) return std::nullopt;
    return GiveUpMove(absl::StrCat("on ", mirror_.primary, ", ", *primary_->move_obstacle));
  }

  // A live host that still has an image, because its successor is not current yet.
  std::optional<std::string> FormerCopy() const {
    for (const auto& [key, host] : view_.records().Of<model::MirrorHost>()) {
      const model::MirrorReport* const report = FindMirrorReport(view_, name_, key.scope);
      if (report != nullptr && report->image_bytes > 0 && view_.IsLive(key.scope) &&
          !mirror_.hosts().contains(key.scope))
        return key.scope;
    }
    return std::nullopt;
  }

  // The host that this move has replaced becomes the copy again.
  Result LeaveTarget() {
    Result failed = GiveUpMove(absl::StrCat(*mirror_.copy, " has not connected to ",
                                            mirror_.primary, " on TCP port ", mirror_.port()));
    const std::optional<std::string> former = FormerCopy();
    if (!former || mirror_.pairing != mirror_.version || placement_.ImageObjection(*former))
      return failed;
    return Pair(former, failed->cause);
  }

  Result Move() {
    if (!IsServing()) return std::nullopt;
    if (!mirror_.move_to) return BeginMove();
    const std::string& target = *mirror_.move_to;
    auto objection = placement_.ServiceObjection(target);
    if (!objection && (target != mirror_.copy || !view_.IsLive(target))) {
      objection = placement_.ImageObjection(target);
      // A host that has just deleted a former image reports its volumes and its space later.
      if (objection && view_.IsLive(target) && situation_.now < mirror_.version + kReportTimeout)
        return std::nullopt;
    }
    if (objection) return GiveUpMove(absl::StrCat(target, " ", *objection));
    if (target == mirror_.copy && situation_.long_apart.contains(name_)) return LeaveTarget();
    if (target == mirror_.copy && (!CopyCanTakeOver() || IsBusy())) return std::nullopt;
    if (!placement_.AreServicesStranded()) {
      if (primary_->saved.record.version != mirror_.version) return std::nullopt;
      if (primary_->move_obstacle) return AwaitRelease();
    }
    if (target != mirror_.copy) return Pair(target, "the volumes move there");
    next_.handing_over = situation_.now;
    return Change("the services stop for the move");
  }

  // The fault may be the primary's, so only one other host is tried. The former copy keeps its
  // image until the new one is current, and would lose it if it were chosen again.
  bool ShouldLeaveBrokenLink() const {
    return situation_.long_apart.contains(name_) && placement_.ChooseCopy().ok() && !FormerCopy();
  }

  Result ReplaceCopy() {
    if (!IsServing() || mirror_.move_to) return std::nullopt;
    if (mirror_.copy && !IsDrained(*mirror_.copy)) {
      const bool cannot_start = copy_ != nullptr && copy_->error &&
                                copy_->image <= Image::kMissing &&
                                situation_.now > mirror_.version + kLossGrace;
      const bool is_gone =
          situation_.long_lost.contains(*mirror_.copy) || !view_.hosts().contains(*mirror_.copy);
      if (!is_gone && !cannot_start && !ShouldLeaveBrokenLink()) return SetProblem(std::nullopt);
    }
    const absl::StatusOr<std::string> host = placement_.ChooseCopy();
    if (!host.ok()) return SetProblem(std::string(host.status().message()));
    return Pair(*host, "it needs a new copy");
  }

  Result Grow() {
    const auto app = view_.apps().find(mirror_.app);
    if (app == view_.apps().end() || !app->second.desired) return std::nullopt;
    next_.bytes = app->second.desired->mirror_bytes.value_or(0);
    return next_.bytes > mirror_.bytes ? Change("its size has grown") : Result();
  }

  const Situation& situation_;
  const model::ClusterView& view_;
  const std::string& name_;
  const model::Mirror& mirror_;
  const model::MirrorReport* const primary_;
  const model::MirrorReport* const copy_;
  const MirrorPlacement placement_;
  model::Mirror next_;
};

void CheckTransition(const Situation& situation, const std::string& name, const model::Mirror& from,
                     const model::Mirror& to) {
  KEELSON_CHECK(to.version > from.version, "each change of a mirror has a new version");
  KEELSON_CHECK(to.primary == from.primary || (to.primary == from.copy && to.term == to.version &&
                                               to.epoch == to.version && !situation.awaits_hosts),
                "only the copy takes over, in a new term, and after all hosts have reported");
  KEELSON_CHECK(to.hosts() == from.hosts() || to.pairing == to.version,
                "another host begins with a new image");
  KEELSON_CHECK(absl::c_includes(to.kept, from.kept), "only a user discards a kept image");
  KEELSON_CHECK(!to.removed || !from.formatted || VolumesOfMirror(situation.view, name).empty(),
                "a mirror with volumes is not removed");
  KEELSON_CHECK(to.bytes >= from.bytes, "a mirror never shrinks");
}

}  // namespace

bool IsUnfit(const model::MirrorReport* report, const model::Mirror& mirror) {
  if (report == nullptr || !report->saved.record.formatted) return false;
  if (report->image == Image::kUnknown) return report->error.has_value();
  return report->image < (mirror.forced ? Image::kOutdated : Image::kWhole);
}

std::optional<MirrorChange> Advance(const Situation& situation, const std::string& name,
                                    const model::Mirror& mirror) {
  std::optional<MirrorChange> change = Transitions(situation, name, mirror).Decide();
  if (change && change->next) CheckTransition(situation, name, mirror, *change->next);
  return change;
}

}  // namespace keelson::mirror
