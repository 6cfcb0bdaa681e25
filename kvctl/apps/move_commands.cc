// volume move, moves, cancel: volumes change their host, with the services that use them.
#include <set>

#include "absl/algorithm/container.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/model/inventory.h"
#include "cluster/schedule/move_plan.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/mirror_commands.h"
#include "kvctl/apps/move_output.h"

namespace keelson::kvctl {
namespace {

bool IsSettledOn(const model::ClusterView& view, const std::string& name, const std::string& host) {
  const std::optional<model::Volume> volume = model::NewestVolume(view, name);
  return volume && !volume->removed && volume->host == host &&
         !model::IsMissing(view, name, *volume) && !model::FindMoveOf(view, name);
}

// Reports the containers that use one of the volumes and should run, but are not ready.
ExitCode CheckUsersOf(const model::ClusterView& view, const std::set<std::string>& volumes,
                      const std::string& host, std::ostream& out) {
  ExitCode code = kOk;
  for (const auto* const entry : view.TasksOn(host)) {
    const model::Task& task = entry->second;
    if (!task.allocation || task.allocation->stopped || task.allocation->is_job()) continue;
    if (task.status && (task.status->ready() || task.status->phase == model::Phase::kComplete))
      continue;
    const auto is_named = [&](const model::DataMount& one) { return volumes.contains(one.name); };
    if (absl::c_none_of(AllDataOf(view, *task.allocation), is_named)) continue;
    out << task.allocation->slot.ToString() << " is not ready; see `kvctl ps`\n";
    code = kFailed;
  }
  return code;
}

// Shows all moves, or those of `ids`.
ExitCode ShowMoves(const Session& session, const std::optional<std::vector<std::string>>& ids) {
  KVCTL_TRY_VALUE(session.invocation(), view, control::ReadCluster(session.context()).Get());
  std::vector<control::MoveStatus> moves = control::MovesIn(view);
  std::erase_if(moves,
                [&ids](const auto& one) { return ids && !absl::c_linear_search(*ids, one.id); });
  session.invocation().writer().Show(VolumeMovesTable(moves));
  return session.ListingExitCode();
}

ExitCode RunVolumeMove(Invocation& invocation) {
  if (const auto limit = BandwidthOf(invocation); !limit.ok())
    return invocation.Misused(std::string(limit.status().message()));
  const std::string& to = invocation.arguments().back();
  std::set<std::string> names(invocation.arguments().begin(), invocation.arguments().end() - 1);
  Session session(invocation);
  if (const auto code = MoveIfMirrored(session)) return *code;
  KVCTL_TRY_VALUE(invocation, view, control::ReadCluster(session.context()).Get());
  const std::set<std::string> all = names;
  std::erase_if(names, [&](const std::string& name) {
    return IsSettledOn(view, name, to) && invocation.err()
                                              << name << " is on " << to << " already\n";
  });
  if (names.empty()) {
    const ExitCode shown = ShowMoves(session, std::vector<std::string>());
    const bool waits = !invocation.flags().Bool("detach") && !invocation.flags().Bool("dry-run");
    return shown == kOk && waits ? CheckUsersOf(view, all, to, invocation.err()) : shown;
  }
  auto move = schedule::GatherMove(view, names, schedule::Named::kByUser, session.context().now());
  if (move.ok()) move = schedule::AimMove(view, *move, to);
  if (!move.ok()) return invocation.Report(control::Refused(move.status()));
  move->keep_old = invocation.flags().Bool("keep-old");
  if (invocation.flags().Bool("dry-run")) {
    invocation.writer().Show(VolumeMovesTable({{.move = *move}}));
    return kOk;
  }
  const auto ids = StartMoves(session, {*move});
  if (!ids.ok()) return session.ReportFailedChange(ids.status());
  const ExitCode code = invocation.flags().Bool("detach") ? kOk : FollowMoves(session, *ids);
  if (code != kUnknown) ShowMoves(session, *ids);
  return code;
}

ExitCode RunVolumeMoves(Invocation& invocation) {
  const Session session(invocation);
  session.WarnIfStale();
  return ShowMoves(session, std::nullopt);
}

ExitCode RunVolumeCancel(Invocation& invocation) {
  Session session(invocation);
  if (const auto code = CancelIfMirrorMoves(session)) return *code;
  const auto id = control::CancelMove(session.context(), invocation.arguments()[0]).Get();
  if (!id.ok()) return session.ReportFailedChange(id.status());
  const auto waited =
      session.WaitInterruptibly(control::WaitForMoves(session.context(), {*id}, nullptr));
  if (!waited) return kUnknown;
  if (!waited->ok()) return invocation.Report(waited->status());
  invocation.writer().Show(VolumeMovesTable(**waited));
  const model::Move& move = (*waited)->front().move;
  if (!move.has_switched()) return kOk;
  invocation.err() << "It is too late to undo the move: " << move.to << " has the valid copy.\n";
  return kFailed;
}

Command VolumeMoveCommand() {
  return {
      .name = "volume move",
      .arguments = "VOLUME... HOST",
      .summary = "Move volumes to another host, with the services that use them",
      .details =
          R"(The data is copied while the services run. They stop only for the last changes, and then start on
HOST. Their other volumes move as well; a host path does so only if you name it. The old copy goes
to the trash once the services are ready. If anything fails before the switch, the move is undone.
Exits with 0 if the data is on HOST and its services are ready. This needs an admin.
A volume with two copies moves to the host of its second copy with only a stop and a start.
)",
      .examples =
          "  kvctl volume move shop_rows h2 --dry-run\n"
          "  kvctl volume move shop_rows h2 --bandwidth 20M\n"
          "  kvctl volume move shop/db/1:/srv/rows h2\n",
      .flags = {BandwidthFlag(),
                {.name = "keep-old",
                 .help = "keep the old copy as an outdated one",
                 .fallback = "false"},
                {.name = "dry-run",
                 .help = "only show what would move; the target's disk is not checked",
                 .fallback = "false"},
                {.name = "detach",
                 .help = "do not wait for the move",
                 .fallback = "false",
                 .short_name = "d"}},
      .min_arguments = 2,
      .max_arguments = -1,
      .default_output = OutputFormat::kTable,
      .run = RunVolumeMove};
}

}  // namespace

std::vector<Command> MoveCommands() {
  return {VolumeMoveCommand(),
          {.name = "volume moves",
           .summary = "List the moves of the last day, with their progress",
           .details =
               "A move is copying, stopping, switched or starting, and ends as done or undone.\n",
           .examples = "  kvctl volume moves\n",
           .default_output = OutputFormat::kTable,
           .run = RunVolumeMoves},
          {.name = "volume cancel",
           .arguments = "VOLUME",
           .summary = "Undo a move that has not finished",
           .details =
               "The services run on the old copy, and the new one is deleted. If the move has "
               "switched already,\nit ends with both copies kept, and the command exits with 1.\n",
           .examples = "  kvctl volume cancel shop_rows\n",
           .min_arguments = 1,
           .max_arguments = 1,
           .default_output = OutputFormat::kTable,
           .run = RunVolumeCancel}};
}

}  // namespace keelson::kvctl
