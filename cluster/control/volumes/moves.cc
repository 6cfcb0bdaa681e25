#include "cluster/control/volumes/moves.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "cluster/control/waits/cluster_watch.h"
#include "cluster/model/keys.h"
#include "cluster/schedule/move_plan.h"

namespace keelson::control {
namespace {

const model::HostInfo* InfoOfHost(const model::ClusterView& view,
                                  const std::optional<std::string>& name) {
  const auto host = name ? view.hosts().find(*name) : view.hosts().end();
  return host != view.hosts().end() && host->second.info ? &*host->second.info : nullptr;
}

std::optional<std::string> OldSchedulerProblem(const model::ClusterView& view) {
  const model::HostInfo* const leader = InfoOfHost(view, view.scheduler());
  if (leader == nullptr || leader->features.contains(model::kMovesFeature)) return std::nullopt;
  return absl::StrCat("the scheduler runs on ", *view.scheduler(),
                      ", whose agent is too old to move volumes; upgrade it");
}

MoveStatus StatusOfMove(const model::ClusterView& view, const std::string& id,
                        const model::Move& move) {
  MoveStatus status{id, move};
  if (!move.is_finished()) status.obstacle = OldSchedulerProblem(view);
  for (const std::string& host : {move.from.value_or(move.to), move.to}) {
    const auto* const report = view.records().Find<model::MoveReport>({id, host});
    if (report == nullptr) continue;
    status.bytes = report->bytes;
    status.total = report->total;
    status.cleaning_up |= move.is_finished() && view.IsLive(host);
    const auto job =
        report->prepared && !move.stopped ? model::FindJobOn(view, move) : std::nullopt;
    if (job) status.obstacle = "waiting for the end of the job " + job->ToString();
  }
  const model::HostInfo* const source = InfoOfHost(view, move.from);
  if (source == nullptr || !move.has_switched() || move.from == move.to) return status;
  for (const auto& [name, volume] : move.volumes) {
    if (source->HasVolume(name) && volume.IsNext(model::NewestVolume(view, name)))
      status.old_copies.push_back(name);
  }
  return status;
}

Future<bool> CommitAsAdmin(const Context& context, client::Txn txn) {
  KEELSON_AWAIT_RESULT(result, context.client.kv().CommitAsync(txn));
  if (absl::IsPermissionDenied(result.status()))
    co_return Refused(
        absl::PermissionDeniedError("permission denied: only an admin may move volumes"));
  if (!result.ok()) co_return result.status();
  co_return result->succeeded;
}

// The leader would otherwise begin a cancelled conversion again. An application that has mirrored
// volumes keeps its two copies.
void WithdrawConversion(const model::ClusterView& view, const model::Move& move, client::Txn* txn) {
  if (move.kind != model::Move::Kind::kConvert || move.has_switched() || move.volumes.empty())
    return;
  const model::AppId app = move.volumes.begin()->second.next.owner.app();
  const auto found = view.apps().find(app);
  if (found == view.apps().end() || !found->second.desired) return;
  const auto is_mirrored = [&app](const auto& entry) {
    return entry.second.mirror && !entry.second.removed && entry.second.owner.app() == app;
  };
  model::DesiredState desired = *found->second.desired;
  const bool enters_mirror = move.volumes.begin()->second.next.mirror.has_value();
  if (enters_mirror && absl::c_any_of(view.resources().volumes(), is_mirrored)) return;
  desired.copies = enters_mirror ? 1 : 2;
  const std::string key = model::DesiredStateKey(app);
  txn->If(client::Compare::ModRevision(key).Equals(view.RevisionOf(key)))
      .Then(client::Op::Put(key, ToJson(desired)));
}

}  // namespace

std::vector<MoveStatus> MovesIn(const model::ClusterView& view) {
  std::vector<MoveStatus> moves;
  for (const auto& [id, move] : view.records().Of<model::Move>())
    moves.push_back(StatusOfMove(view, id.name, move));
  return moves;
}

absl::Status CheckNotMoving(const model::ClusterView& view, const std::string& volume) {
  if (!model::FindMoveOf(view, volume)) return absl::OkStatus();
  return Refused(absl::FailedPreconditionError(
      absl::StrCat(volume, " is moving; wait for the end of the move, or run `kvctl volume cancel ",
                   volume, "`")));
}

// Two requests for one volume may pass at the same time. The source seals it for one of them, and
// the switch of that one undoes the other.
Future<std::string> StartMove(const Context& context, model::Move move) {
  KEELSON_AWAIT_VALUE(view, ReadCluster(context));
  if (const auto problem = OldSchedulerProblem(view))
    co_return Refused(absl::FailedPreconditionError(*problem));
  for (const auto& [name, volume] : move.volumes) {
    if (absl::Status status = CheckNotMoving(view, name); !status.ok()) co_return status;
  }
  std::string id = schedule::NewMoveId(move);
  const std::string key = model::KeyFor<model::Move>({id});
  client::Txn txn;
  txn.If(client::Compare::CreateRevision(key).Equals(0)).Then(client::Op::Put(key, ToJson(move)));
  KEELSON_AWAIT_VALUE(stored, CommitAsAdmin(context, txn));
  if (!stored) co_return Refused(absl::AbortedError("another user has just started the same move"));
  co_return id;
}

Future<std::vector<MoveStatus>> WaitForMoves(const Context& context, std::vector<std::string> ids,
                                             std::function<void(const MoveStatus&)> observe) {
  std::vector<MoveStatus> moves;
  const auto settled = [&](const model::ClusterView& view) -> absl::StatusOr<GoalState> {
    moves = MovesIn(view);
    std::erase_if(moves,
                  [&ids](const MoveStatus& one) { return !absl::c_linear_search(ids, one.id); });
    if (observe) absl::c_for_each(moves, std::ref(observe));
    if (absl::c_any_of(moves, [](const auto& one) { return !one.move.is_finished(); }))
      return UnderWay();
    if (moves.size() != ids.size()) {
      return client::WithOutcome(
          absl::UnavailableError(
              "the store no longer has the move; `kvctl volume ls` shows where the data is"),
          client::Outcome::kUnknown);
    }
    if (absl::c_none_of(moves, [](const auto& one) { return one.cleaning_up; })) return Reached();
    return UnderWay{.timeout = absl::Seconds(30)};  // A host whose engine is down cannot clean up.
  };
  ClusterWatch watch(context);
  KEELSON_AWAIT_RESULT(waited, watch.WaitFor(settled));
  if (!waited.ok() && !absl::IsDeadlineExceeded(waited.status())) co_return waited.status();
  co_return moves;
}

Future<std::string> CancelMove(const Context& context, std::string volume) {
  while (true) {
    KEELSON_AWAIT_VALUE(view, ReadCluster(context));
    const std::optional<std::string> id = model::FindMoveOf(view, volume);
    if (!id) {
      co_return Refused(
          absl::NotFoundError(volume + " is not moving; `kvctl volume moves` lists the moves"));
    }
    model::Move move = *view.records().Find<model::Move>({*id});
    move.cancelled = true;
    const std::string key = model::KeyFor<model::Move>({*id});
    client::Txn txn;
    txn.If(client::Compare::ModRevision(key).Equals(view.RevisionOf(key)))
        .Then(client::Op::Put(key, ToJson(move)));
    WithdrawConversion(view, move, &txn);
    KEELSON_AWAIT_VALUE(stored, CommitAsAdmin(context, txn));
    if (stored) co_return *id;
  }
}

}  // namespace keelson::control
