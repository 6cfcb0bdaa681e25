// rebalance: containers move so that all hosts are of use again.
#include <algorithm>
#include <map>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "base/json.h"
#include "cluster/schedule/rebalance.h"
#include "cluster/schedule/schedule.h"
#include "kvctl/apps/application_store.h"
#include "kvctl/apps/cluster_reader.h"
#include "kvctl/apps/commands.h"
#include "kvctl/cli/stop.h"

namespace keelson::kvctl {
namespace {

using schedule::Move;
using Kind = FlagSpec::Kind;

std::string NameOf(const Move& move) {
  return absl::StrCat(move.app, "/", move.service, "/", move.slot);
}

// A container may make way on its way: people see where it comes from and goes to.
std::vector<Move> Joined(const std::vector<Move>& steps) {
  std::vector<Move> moves;
  for (const Move& step : steps) {
    const auto same = std::find_if(moves.begin(), moves.end(), [&step](const Move& move) {
      return NameOf(move) == NameOf(step);
    });
    if (same == moves.end()) {
      moves.push_back(step);
    } else {
      same->to = step.to;
      same->reason = step.reason;
    }
  }
  std::erase_if(moves, [](const Move& move) { return move.from == move.to; });
  return moves;
}

void Show(Invocation& invocation, const std::vector<Move>& moves) {
  Answer answer{.columns = {"APPLICATION", "SERVICE", "NO", "FROM", "TO", "WHY"}};
  JsonArray array;
  for (const Move& move : moves) {
    answer.rows.push_back(
        {move.app, move.service, std::to_string(move.slot), move.from, move.to, move.reason});
    array.Raw(JsonObject()
                  .Text("application", move.app)
                  .Text("service", move.service)
                  .Int("slot", move.slot)
                  .Text("from", move.from)
                  .Text("to", move.to)
                  .Text("why", move.reason)
                  .Done());
  }
  answer.json = array.Done();
  invocation.writer().Show(answer);
}

absl::Status Ask(const Invocation& invocation, const std::vector<Move>& moves, int64_t revision) {
  std::map<std::string, std::map<std::string, model::Transfer>> of_apps;
  for (const Move& move : moves) {
    of_apps[move.app][absl::StrCat(move.service, "/", move.slot)] = {.to = move.to,
                                                                     .revision = revision};
  }
  for (const auto& [app, transfers] : of_apps) {
    const auto changed = ChangeApplication(
        invocation, app, nullptr,
        [&transfers = transfers](model::Wanted& wanted, const StoredApplication&) {
          wanted.moves = transfers;
        });
    if (!changed.ok()) return changed.status();
  }
  return absl::OkStatus();
}

// Whether the slot has one container, which is on its new host and serves.
bool IsDone(const model::ClusterView& view, const Move& move) {
  bool there = false;
  for (const auto* const entry : view.ContainersOf(move.app)) {
    const auto& [name, container] = *entry;
    if (!container.allocation || container.allocation->service != move.service ||
        container.allocation->slot != move.slot) {
      continue;
    }
    if (name.host != move.to || !container.state || !container.state->ready) return false;
    there = true;
  }
  return there;
}

// Whether nothing more will happen by itself.
bool IsAtRest(const model::ClusterView& view, const std::vector<Move>& moves) {
  for (const Move& move : moves) {
    for (const auto* const entry : view.ContainersOf(move.app)) {
      const auto& state = entry->second.state;
      const bool settled =
          state && (state->ready || state->failing || state->phase == model::Phase::kComplete);
      if (!entry->second.allocation || !settled) return false;
    }
  }
  return schedule::Schedule(view, MillisNow()).empty();
}

ExitCode Follow(Invocation& invocation, std::vector<Move> moves) {
  constexpr absl::Duration kPause = absl::Milliseconds(200);
  Event interrupted;
  const Stop::Listener listener(invocation.stop(), [&interrupted] { interrupted.Set(); });
  ClusterReader cluster(invocation.client(), "");
  while (true) {
    const auto view = cluster.Read();
    if (!view.ok()) return invocation.Report(view.status());
    std::erase_if(moves, [&](const Move& move) {
      if (!IsDone(*view, move)) return false;
      invocation.err() << NameOf(move) << " runs on " << move.to << "\n";
      return true;
    });
    if (moves.empty()) return kOk;
    if (IsAtRest(*view, moves)) break;
    if (interrupted.Wait(kPause)) {
      invocation.err() << "\nIt goes on without you: `kvctl ps --all` shows how far it is.\n";
      return kOk;
    }
  }
  for (const Move& move : moves) {
    invocation.err() << NameOf(move) << " stays on " << move.from << ": " << move.to
                     << " can't have it any more\n";
  }
  return kFailed;
}

ExitCode RunRebalance(Invocation& invocation) {
  const int64_t most = invocation.flags().Int("most");
  if (most < 1) return invocation.Misused("--most is a number of containers, from 1");
  const auto view = ReadCluster(invocation.client());
  if (!view.ok()) return invocation.Report(view.status());
  const auto moves = Joined(schedule::Rebalance(*view, static_cast<size_t>(most)));
  Show(invocation, moves);
  if (moves.empty()) {
    invocation.err() << "No move would make the cluster better.\n";
    return kOk;
  }
  if (invocation.flags().Bool("dry-run")) return kOk;
  if (const absl::Status status = Ask(invocation, moves, view->revision()); !status.ok()) {
    return ReportStore(invocation, status);
  }
  return Follow(invocation, moves);
}

}  // namespace

std::vector<Command> RebalanceCommands() {
  return {{.name = "rebalance",
           .arguments = "",
           .summary = "Move containers so that all hosts are of use again",
           .details =
               "After a host came back it has nothing to do: nothing moves there by itself. This "
               "shows which\ncontainers should move, and moves them one after the other; each old "
               "one goes once its\nsuccessor is ready. What keeps data on its host stays.\n",
           .examples = "  kvctl rebalance --dry-run\n  kvctl rebalance --most 3\n",
           .flags = {{.name = "dry-run", .help = "only show the moves", .fallback = "false"},
                     {.name = "most",
                      .kind = Kind::kInt,
                      .value_name = "NUMBER",
                      .help = "of containers that move",
                      .fallback = "10"}},
           .run = RunRebalance}};
}

}  // namespace keelson::kvctl
