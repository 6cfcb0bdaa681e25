// rebalance: move containers so that all hosts are used.
#include <ostream>

#include "base/json.h"
#include "cluster/control/rebalance.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/session.h"

namespace keelson::kvctl {
namespace {

using Kind = FlagSpec::Kind;

Answer MovesTable(const std::vector<schedule::Move>& moves) {
  Answer answer{.columns = {"APPLICATION", "SERVICE", "NO", "FROM", "TO", "WHY"}};
  JsonArray array;
  for (const schedule::Move& move : moves) {
    const model::SlotId& slot = move.slot;
    answer.rows.push_back({slot.app().str(), slot.service.name, std::to_string(slot.number),
                           move.from, move.to, move.reason});
    array.Raw(JsonObject()
                  .Text("application", slot.app().str())
                  .Text("service", slot.service.name)
                  .Int("slot", slot.number)
                  .Text("from", move.from)
                  .Text("to", move.to)
                  .Text("why", move.reason)
                  .Done());
  }
  answer.json = array.Done();
  return answer;
}

ExitCode FollowRebalance(Session& session, const control::RebalancePlan& plan) {
  const Invocation& invocation = session.invocation();
  const auto waited = session.WaitInterruptibly(control::WaitForRebalance(session.context(), plan));
  if (!waited) {
    invocation.err() << "\nThe moves continue in the background; `kvctl ps -p NAME` shows them.\n";
    return kUnknown;
  }
  if (!waited->ok()) return invocation.Report(waited->status());
  for (const schedule::Move& move : (*waited)->abandoned) {
    invocation.err() << move.slot.ToString() << " stays on " << move.from << ": " << move.to
                     << " can no longer run it\n";
  }
  return (*waited)->abandoned.empty() ? kOk : kFailed;
}

ExitCode RunRebalance(Invocation& invocation) {
  const int64_t max_moves = invocation.flags().Int("most");
  if (max_moves < 1) return invocation.Misused("--most must be at least 1");
  Session session(invocation);
  const auto plan = control::PlanRebalance(session.context(), static_cast<size_t>(max_moves)).Get();
  if (!plan.ok()) return invocation.Report(plan.status());
  invocation.writer().Show(MovesTable(plan->moves));
  if (plan->moves.empty()) {
    invocation.err() << "No move would improve the balance of the cluster.\n";
    return kOk;
  }
  if (invocation.flags().Bool("dry-run")) return kOk;
  const auto started = control::StartRebalance(session.context(), *plan).Get();
  if (!started.ok()) return session.ReportFailedChange(started.status());
  return FollowRebalance(session, *plan);
}

}  // namespace

std::vector<Command> RebalanceCommands() {
  return {{.name = "rebalance",
           .arguments = "",
           .summary = "Move containers so that all hosts are used again",
           .details = "A host that has returned stays empty, because containers do not move by "
                      "themselves. This command\n"
                      "lists the useful moves and makes them one after another. Each old container "
                      "stops once its\n"
                      "replacement is ready. Containers with local data do not move.\n",
           .examples = "  kvctl rebalance --dry-run\n  kvctl rebalance --most 3\n",
           .flags = {{.name = "dry-run", .help = "only show the moves", .fallback = "false"},
                     {.name = "most",
                      .kind = Kind::kInt,
                      .value_name = "NUMBER",
                      .help = "maximum number of containers to move",
                      .fallback = "10"}},
           .run = RunRebalance}};
}

}  // namespace keelson::kvctl
