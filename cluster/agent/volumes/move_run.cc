#include "cluster/agent/volumes/move_run.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "cluster/agent/volumes/trash.h"
#include "cluster/model/inventory.h"

namespace keelson::agent {
namespace {

// The records of one host path have a different name for each slot.
bool ShareHostPath(const model::Move& one, const model::Move& other) {
  for (const auto& [name, first] : one.volumes) {
    for (const auto& [other_name, second] : other.volumes) {
      if (first.next.kind == model::DataKind::kHostPath && second.next.kind == first.next.kind &&
          model::PathsOverlap(first.next.path, second.next.path))
        return true;
    }
  }
  return false;
}

}  // namespace

MoveRun::MoveRun(const MoveContext& context, MoveJournal& journal, SavedFile& file,
                 const std::string& id)
    : context_(context),
      journal_(journal),
      file_(file),
      entry_(journal.moves.at(id)),
      work_(new MoveWork{id, entry_.move}),
      report_{.complete = entry_.complete} {}

MoveRun::Outcome MoveRun::FindOutcome() const {
  if (entry_.switched) return Outcome::kSwitched;
  if (!context_.trusts_view()) return Outcome::kUnknown;
  if (context_.view.unreadable().contains(model::KeyFor<model::Move>({work_->id})))
    return Outcome::kUnknown;
  const model::Move* const stored = record();
  const bool ledger_knows = absl::c_any_of(move().volumes, [this](const auto& volume) {
    return volume.second.IsNext(context_.ledger.Known(volume.first));
  });
  if (ledger_knows || model::HasSwitched(context_.view, stored != nullptr ? *stored : move()))
    return Outcome::kSwitched;
  if (stored != nullptr && !stored->is_finished()) return Outcome::kPending;
  // A restored store may have lost a switch that the other host has seen.
  const bool has_agreed = entry_.sealed || entry_.complete;
  return has_agreed && context_.ledger.AwaitedHost() ? Outcome::kUnknown : Outcome::kUndone;
}

MoveRun::Step MoveRun::NextStep() const {
  const Outcome outcome = FindOutcome();
  const model::Move* const stored = record();
  if (outcome == Outcome::kUnknown) return nullptr;
  if (outcome == Outcome::kPending) return NextBeforeSwitch(*stored);
  if (outcome == Outcome::kUndone) return &MoveRun::Undo;
  if (!report_.committed) return &MoveRun::Commit;
  if (!context_.trusts_view() || (stored != nullptr && !stored->is_finished())) return nullptr;
  const bool removes = entry_.sealed && stored != nullptr && !stored->keep_old &&
                       stored->phase == model::Move::Phase::kDone && !context_.ledger.AwaitedHost();
  return removes ? &MoveRun::RemoveOld : &MoveRun::End;
}

MoveRun::Step MoveRun::NextBeforeSwitch(const model::Move& stored) const {
  if (report_.error || AwaitsOtherMove()) return nullptr;
  const bool stopping = stored.phase == model::Move::Phase::kStopping;
  if (is_source() && stopping && report_.sealed != stored.round)
    return HasLocalUser(stored) ? nullptr : &MoveRun::Seal;
  if (!is_target() && !stopping && !has_checked_disk_) return &MoveRun::CheckDisk;
  if (!is_target() || (stopping && report_.complete == stored.round)) return nullptr;
  if (!entry_.receiving) return &MoveRun::Check;
  if (!report_.prepared) return &MoveRun::Prepare;
  if (!stopping) return nullptr;
  if (!model::NeedsSource(context_.view, stored)) return &MoveRun::Finish;
  const auto* const source =
      context_.view.records().Find<model::MoveReport>({work_->id, *stored.from});
  return source != nullptr && source->sealed == stored.round ? &MoveRun::Finish : nullptr;
}

// The cleanup of an earlier move must not meet the copies of this one.
bool MoveRun::AwaitsOtherMove() const {
  constexpr int kMaxReceiving = 2;
  if (entry_.receiving || entry_.sealed) return false;
  int receiving = 0;
  for (const auto& [id, other] : journal_.moves) {
    if (other.receiving && !other.switched) ++receiving;
    if (!other.receiving && !other.sealed) continue;
    if (other.receiving && is_target() && ShareHostPath(move(), other.move)) return true;
    for (const auto& [name, volume] : other.move.volumes) {
      if (move().volumes.contains(name)) return true;
    }
  }
  return is_target() && receiving >= kMaxReceiving;
}

bool MoveRun::HasLocalUser(const model::Move& stored) const {
  const TaskStatuses& statuses = context_.report.statuses();
  const auto is_user = [&](const auto& desired) {
    const auto status = statuses.find(desired.first);
    return model::IsMovedBy(stored, desired.second) &&
           (status == statuses.end() || !model::HasEnded(status->second));
  };
  const auto is_stopping = [&stored](const auto& task) {
    const model::TaskStatus& status = task.second;
    return status.slot && stored.slots.contains(*status.slot) &&
           status.phase != model::Phase::kComplete;
  };
  return absl::c_any_of(context_.local.allocations, is_user) ||
         absl::c_any_of(statuses, is_stopping);
}

absl::Status MoveRun::CheckGenerations() const {
  if (const auto host = context_.ledger.AwaitedHost()) {
    return absl::UnavailableError(
        absl::StrCat("the store was restored, and ", *host, " has not reported its volumes yet"));
  }
  for (const auto& [name, volume] : move().volumes) {
    if (!volume.MayReplace(context_.ledger.Known(name).value_or(model::Volume())))
      return absl::FailedPreconditionError("another copy of " + name + " has become the valid one");
  }
  return absl::OkStatus();
}

client::Future<Done> MoveRun::Advance() {
  const Step step = NextStep();
  if (step == nullptr) {
    KEELSON_AWAIT(waiter_.emplace(context_.loop).GetFuture());
    co_return Done();
  }
  const int64_t bytes_before = work_->bytes;
  KEELSON_AWAIT_RESULT(result, (this->*step)());
  if (ShortageOf(result.status())) {
    KEELSON_AWAIT_VALUE(has_room, context_.volumes.trash()->MakeRoomFor(result.status()));
    if (has_room) co_return Done();
  }
  // A long copy may be interrupted several times, and each interruption has its own timeout.
  constexpr int kMaxResumptions = 20;
  if (!result.ok() && step == &MoveRun::Prepare && work_->bytes > bytes_before &&
      ++resumptions_ <= kMaxResumptions)
    failing_since_.reset();
  result.ok() ? failing_since_.reset() : OnFailure(step, result.status());
  Publish();
  if (!result.ok()) KEELSON_AWAIT(context_.loop.Sleep(absl::Milliseconds(500)));
  co_return Done();
}

void MoveRun::OnFailure(Step step, const absl::Status& error) {
  if (!failing_since_) {
    failing_since_ = context_.loop.Now();
    context_.log.Warn("a step of a move has failed", error, JsonObject().Text("move", work_->id));
  }
  const bool is_cleanup = step == &MoveRun::Undo || step == &MoveRun::RemoveOld;
  const bool may_pass = absl::IsUnavailable(error) || is_cleanup || step == &MoveRun::Commit;
  if (may_pass && context_.loop.Now() - *failing_since_ < absl::Seconds(20)) return;
  report_.error = std::string(error.message());
  // An old copy that stays is listed as outdated. An incomplete one must never be released.
  if (step == &MoveRun::RemoveOld) ended_ = true;
}

void MoveRun::Wake() {
  if (FindOutcome() == Outcome::kUndone) work_->cancelled = true;
  if (const auto waiter = std::exchange(waiter_, std::nullopt)) waiter->Set(Done());
}

void MoveRun::Publish() {
  report_.bytes = work_->bytes;
  report_.total = work_->total;
  context_.publisher.Set(model::KeyFor<model::MoveReport>({work_->id, journal_.host}),
                         ToJson(report_));
}

client::Future<Done> MoveRun::Save() {
  file_.MarkChanged();
  return file_.Flush();
}

// A source that could not seal its copies says so while the services still run.
client::Future<Done> MoveRun::CheckDisk() {
  has_checked_disk_ = true;
  return Save();
}

client::Future<Done> MoveRun::Check() {
  if (!context_.receivers.contains(move().kind))
    co_return absl::UnimplementedError("the agent is too old for this kind of move; upgrade it");
  if (const absl::Status status = CheckGenerations(); !status.ok()) co_return status;
  KEELSON_AWAIT_OK(receiver().Check(work_));
  // Another move may have begun meanwhile.
  entry_.receiving = !AwaitsOtherMove();
  co_return Done();
}

client::Future<Done> MoveRun::Prepare() {
  KEELSON_CHECK(is_target() && entry_.receiving && !entry_.switched,
                "a move fills only copies of its own that are not valid yet");
  // After a restore of the store, a complete copy is used again only after another last pass.
  report_.complete.reset();
  KEELSON_AWAIT_OK(Save());
  for (const model::MovedImage& image : move().images) {
    model::ServiceSpec spec;
    spec.image = image.image;
    spec.platform = image.platform;
    KEELSON_AWAIT_OK(context_.fetch_image(spec));
  }
  KEELSON_AWAIT_OK(receiver().Prepare(work_));
  report_.prepared = true;
  co_return Done();
}

client::Future<Done> MoveRun::Seal() {
  const int64_t round = record()->round;
  if (const absl::Status status = CheckGenerations(); !status.ok()) co_return status;
  entry_.sealed = true;
  KEELSON_AWAIT_OK(Save());
  KEELSON_AWAIT_OK(context_.sender->CheckIdle(work_));
  KEELSON_AWAIT_OK(context_.volumes.List());
  for (const auto& [name, volume] : move().volumes) {
    if (move().kind != model::Move::Kind::kRestore && !context_.report.info().HasVolume(name))
      co_return absl::FailedPreconditionError("the data of " + name + " has disappeared");
  }
  report_.sealed = round;
  co_return Done();
}

client::Future<Done> MoveRun::Finish() {
  KEELSON_CHECK(entry_.receiving && report_.prepared && !entry_.switched,
                "the last pass lies between the preparation and the switch");
  const int64_t round = record()->round;
  if (const absl::Status status = CheckGenerations(); !status.ok()) co_return status;
  KEELSON_AWAIT_OK(receiver().Finish(work_));
  entry_.complete = round;
  KEELSON_AWAIT_OK(Save());
  report_.complete = round;
  co_return Done();
}

client::Future<Done> MoveRun::Commit() {
  entry_.switched = true;
  KEELSON_AWAIT_OK(Save());
  if (is_target() && !entry_.receiving) report_.error = "the agent has no record of the move";
  if (entry_.receiving && !entry_.committed) KEELSON_AWAIT_OK(receiver().Commit(work_));
  for (const auto& [name, volume] : move().volumes) context_.ledger.Enter(name, volume.next);
  KEELSON_AWAIT_OK(context_.ledger.Flush());
  // Commit must not run again once a container has used the new copies.
  entry_.committed = true;
  KEELSON_AWAIT_OK(Save());
  entry_.usable = true;
  for (const auto& [name, volume] : move().volumes)
    KEELSON_AWAIT_OK(context_.ledger.AwaitPublished(name));
  report_.committed = true;
  co_return Done();
}

client::Future<Done> MoveRun::RemoveOld() {
  KEELSON_CHECK(entry_.sealed && entry_.committed,
                "an old copy goes only after its seal and the switch");
  // A user may have returned to an old copy while this host was away.
  const bool is_replaced = absl::c_all_of(move().volumes, [this](const auto& volume) {
    const std::optional<model::Volume> newest = model::NewestVolume(context_.view, volume.first);
    return volume.second.IsNext(newest) &&
           !model::IsMissing(context_.view, volume.first, *newest) &&
           volume.second.IsNext(context_.ledger.Known(volume.first));
  });
  if (is_replaced && is_target()) KEELSON_AWAIT_OK(receiver().RemoveReplaced(work_));
  if (is_replaced && !is_target()) {
    const auto cause =
        move().kind == model::Move::Kind::kRestore ? Trash::Cause::kRestored : Trash::Cause::kMoved;
    for (const auto& [name, volume] : move().volumes)
      KEELSON_AWAIT_OK(context_.volumes.trash()->Discard(name, cause, name));
  }
  KEELSON_AWAIT_OK(End());
  co_return Done();
}

client::Future<Done> MoveRun::Undo() {
  KEELSON_CHECK(!entry_.switched, "a copy that may have been written to is never undone");
  // A restore of the store may bring the move back. It must not continue with deleted copies.
  report_ = {.error = report_.error};
  work_->cancelled = true;
  entry_.sealed = false;
  entry_.complete.reset();
  // On a full disk, the journal can be saved only after the deletion.
  KEELSON_AWAIT(Save());
  if (entry_.receiving) KEELSON_AWAIT_OK(receiver().Undo(work_));
  KEELSON_AWAIT_OK(End());
  co_return Done();
}

// The next move needs a current list of this host's copies.
client::Future<Done> MoveRun::End() {
  for (const auto& [name, volume] : move().volumes) KEELSON_AWAIT(context_.volumes.Report(name));
  ended_ = true;
  co_return Done();
}

}  // namespace keelson::agent
