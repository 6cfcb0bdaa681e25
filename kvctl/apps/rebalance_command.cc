// rebalance: move containers so that all hosts are used.
#include <ostream>

#include "base/json.h"
#include "cluster/control/hosts/rebalance.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/move_output.h"

namespace keelson::kvctl {
namespace {

using Kind = FlagSpec::Kind;

Answer MovesTable(const control::RebalancePlan& plan) {
  std::vector<schedule::Move> moves = plan.moves;
  for (const model::Move& move : plan.data) {
    for (const model::SlotId& slot : move.slots)
      moves.push_back({slot, *move.from, move.to,
                       "with its data; " + move.to + " has that of fewer applications"});
  }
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
  if (moves.empty()) answer.columns.clear();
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
  const auto with_data =
      invocation.flags().Bool("with-data") ? control::WithData::kYes : control::WithData::kNo;
  KVCTL_PARSE_VALUE(invocation, limit, BandwidthOf(invocation));
  if (limit && with_data == control::WithData::kNo)
    return invocation.Misused("--bandwidth needs --with-data");
  Session session(invocation);
  KVCTL_TRY_VALUE(
      invocation, plan,
      control::PlanRebalance(session.context(), static_cast<size_t>(max_moves), with_data).Get());
  invocation.writer().Show(MovesTable(plan));
  if (plan.moves.empty() && plan.data.empty()) {
    invocation.err() << "No move would improve the balance of the cluster.\n";
    return kOk;
  }
  if (invocation.flags().Bool("dry-run")) return kOk;
  const auto started = control::StartRebalance(session.context(), plan).Get();
  if (!started.ok()) return session.ReportFailedChange(started.status());
  if (const ExitCode code = FollowRebalance(session, plan); code != kOk) return code;
  const auto ids = StartMoves(session, plan.data);
  return ids.ok() ? FollowMoves(session, *ids) : session.ReportFailedChange(ids.status());
}

}  // namespace

std::vector<Command> RebalanceCommands() {
  return {{.name = "rebalance",
           .summary = "Move containers so that all hosts are used again",
           .details =
               "A host that has returned stays empty, because containers do not move by "
               "themselves. This command\n"
               "lists the useful moves and makes them one after another. Each old container "
               "stops once its\n"
               "replacement is ready. Containers with local data move only with --with-data.\n",
           .examples = "  kvctl rebalance --dry-run\n  kvctl rebalance --most 3\n",
           .flags = {{.name = "dry-run", .help = "only show the moves", .fallback = "false"},
                     {.name = "with-data",
                      .help = "also move volumes; their services stop for the last changes",
                      .fallback = "false"},
                     BandwidthFlag(),
                     {.name = "most",
                      .kind = Kind::kInt,
                      .value_name = "NUMBER",
                      .help = "maximum number of containers to move",
                      .fallback = "10"}},
           .default_output = OutputFormat::kTable,
           .run = RunRebalance}};
}

}  // namespace keelson::kvctl
