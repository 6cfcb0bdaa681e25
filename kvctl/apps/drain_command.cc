// node drain: move the containers and the volumes of a host to other hosts.
#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/hosts/drain.h"
#include "cluster/schedule/data_balance.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/mirror_commands.h"
#include "kvctl/apps/move_output.h"

namespace keelson::kvctl {
namespace {

struct Evacuation {
  std::vector<std::string> moves = {};  // Including those that were under way.
  bool is_complete = true;
};

absl::StatusOr<Evacuation> StartEvacuation(const Session& session, const std::string& host) {
  KEELSON_TRY_VALUE(view, control::ReadCluster(session.context()).Get());
  const schedule::DataMoves plan = schedule::PlanEvacuation(view, host, session.context().now());
  for (const auto& [name, why] : plan.staying)
    session.invocation().err() << name << " stays on " << host << ": " << why.message() << "\n";
  KEELSON_TRY_VALUE(ids, StartMoves(session, plan.moves));
  for (const control::MoveStatus& earlier : control::MovesIn(view)) {
    if (!earlier.move.is_finished() && earlier.move.from == host) ids.push_back(earlier.id);
  }
  return Evacuation{std::move(ids), plan.staying.empty()};
}

ExitCode FollowDrain(Session& session, const std::string& host, const Evacuation& data) {
  const Invocation& invocation = session.invocation();
  const ExitCode moved = FollowMoves(session, data.moves);
  if (moved != kOk && moved != kFailed) return moved;
  const auto waited = session.WaitInterruptibly(control::WaitForDrain(session.context(), host));
  if (!waited) {
    invocation.err() << "\nThe drain continues in the background; `kvctl node ls` shows it.\n";
    return kUnknown;
  }
  if (!waited->ok()) return invocation.Report(waited->status());
  if (**waited != control::DrainResult::kEmpty) {
    invocation.err()
        << "The drain has stalled. The remaining containers stay until they can move.\n";
    return kFailed;
  }
  // Unused data that cannot move is no failure: scripts for release 8a4b631 rely on that.
  invocation.err() << "No container runs on " << host
                   << (data.is_complete && moved == kOk ? ".\n"
                                                        : ", but not all of its data has moved.\n");
  return moved;
}

ExitCode RunNodeDrain(Invocation& invocation) {
  const bool with_data = !invocation.flags().Bool("without-data");
  KVCTL_PARSE_VALUE(invocation, limit, BandwidthOf(invocation));
  if (limit && !with_data)
    return invocation.Misused("--bandwidth has no effect with --without-data");
  const std::string& host = invocation.arguments()[0];
  Session session(invocation);
  const auto force = invocation.flags().Bool("force") ? control::Force::kYes : control::Force::kNo;
  const auto start = control::DrainHost(session.context(), host, force).Get();
  if (!start.ok()) return session.ReportFailedChange(start.status());
  if (*start == control::DrainStart::kRefusedLastHost) {
    return invocation.Misused(absl::StrCat("no other host can run the containers of ", host,
                                           "; --force drains it anyway"));
  }
  const auto data = with_data ? StartEvacuation(session, host) : Evacuation();
  if (!data.ok()) return session.ReportFailedChange(data.status());
  const ExitCode mirrored = with_data ? DrainMirrors(session, host) : kOk;
  if (!invocation.flags().Bool("wait") || mirrored == kUnknown) return mirrored;
  const ExitCode drained = FollowDrain(session, host, *data);
  return drained != kOk ? drained : mirrored;
}

}  // namespace

Command NodeDrainCommand() {
  return {
      .name = "node drain",
      .arguments = "NAME",
      .summary = "Move a host's containers and volumes to other hosts",
      .details =
          R"(A container without data stops once its replacement is ready. Volumes move as with `kvctl volume
move`: their services stop while the last changes are copied, which takes longer for large files.
Host paths stay, with their containers. With --wait, the command exits with 1 if a container stays
or a move fails. Run it again to repeat such a move.
)",
      .examples = "  kvctl node drain h1 --wait\n",
      .flags = {{.name = "wait", .help = "wait until the host is empty", .fallback = "false"},
                {.name = "force",
                 .help = "drain it even if no other host is left",
                 .fallback = "false"},
                {.name = "without-data",
                 .help = "leave volumes and their containers on the host",
                 .fallback = "false"},
                BandwidthFlag()},
      .min_arguments = 1,
      .max_arguments = 1,
      .run = RunNodeDrain};
}

}  // namespace keelson::kvctl
