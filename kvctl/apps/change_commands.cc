// stop, start, restart, scale: change a deployed application without its compose file.
#include <ostream>

#include "base/try.h"
#include "cluster/control/apps/lifecycle.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/edit_warning.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/rollout_output.h"
#include "kvctl/apps/scales.h"
#include "kvctl/apps/target.h"
#include "kvctl/compose/verbs.h"
#include "kvctl/members/member_names.h"

namespace keelson::kvctl {
namespace {

template <auto kChange>
ExitCode RunForServices(Invocation& invocation) {
  const ExitCode code =
      ChangeAndFollow(invocation, [&](const control::Context& context, const model::AppId& app) {
        return kChange(context, app, invocation.arguments());
      });
  if (code != kOk) return code;
  const Session session(invocation);
  if (const auto target = FindTarget(session, invocation.arguments()); target.ok())
    WarnOfUndeliveredEdits(session, *target);
  return code;
}

absl::StatusOr<int> StopAndWait(Session& session) {
  KEELSON_TRY_VALUE(target, FindTarget(session, session.invocation().arguments()));
  const control::Context& context = session.context();
  const control::ServiceSelection& selection = target.selection;
  KEELSON_TRY_VALUE(
      rollout,
      control::StopServices(context, target.app, target.named, selection.stop_timeout).Get());
  if (const ExitCode code = FollowRollout(session, rollout); code != kOk) return code;
  const auto stopped =
      Await(session, control::WaitUntilStopped(context, target.app, selection.services));
  return CodeOf(stopped.ok() ? WarnOfUnconfirmedStops(session, target) : stopped.status());
}

std::vector<FlagSpec> RefusedRestartFlags() {
  std::vector<FlagSpec> flags = WithComposeFlags("restart", {});
  for (FlagSpec& flag : flags) {
    flag.refusal =
        "`kvctl restart` replaces containers as an update does; use `kvctl compose restart`";
    flag.hidden = true;
  }
  return flags;
}

// Docker Compose lets replicas share a volume, so a script gets only the warning.
bool AgreesToSharedData(Invocation& invocation, const control::Replicas& replicas) {
  const auto app = ProjectName(invocation);
  if (!app.ok()) return true;  // The change itself reports the error.
  return !WarnOfSharedData(Session(invocation), *app, replicas) || Agreed(invocation, "Scale it?");
}

ExitCode RunScale(Invocation& invocation) {
  KVCTL_PARSE_VALUE(invocation, replicas, ParseScales(invocation.arguments()));
  if (!AgreesToSharedData(invocation, replicas)) return kFailed;
  return ChangeAndFollow(invocation, [&](const control::Context& context, const model::AppId& app) {
    return control::Scale(context, app, replicas);
  });
}

}  // namespace

std::vector<Command> ChangeCommands() {
  return {{.name = "stop",
           .arguments = "[SERVICE...]",
           .summary = "Stop services, and keep their containers",
           .details = "Stops the named services, or the whole application.\n",
           .examples = "  kvctl stop web\n",
           .flags = WithProjectFlags(WithComposeFlags("stop", {})),
           .max_arguments = -1,
           .run = RunVerb<StopAndWait>},
          {.name = "start",
           .arguments = "[SERVICE...]",
           .summary = "Start stopped services",
           .details = "Starts the named services, or the whole application.\n",
           .examples = "  kvctl start web\n",
           .flags = WithProjectFlags(
               WithComposeFlags("start", {TakenFlag("wait", FlagSpec::Kind::kBool, "true")})),
           .max_arguments = -1,
           .run = RunForServices<control::StartServices>},
          {.name = "restart",
           .arguments = "[SERVICE...]",
           .summary = "Replace the containers of services without changing them",
           .details = "Containers are replaced one after another, as in an update. Clients see no "
                      "downtime if old "
                      "and new\ncontainers can run together. Volumes are kept.\n",
           .examples = "  kvctl restart web\n",
           .flags = WithProjectFlags(RefusedRestartFlags()),
           .max_arguments = -1,
           .run = RunForServices<control::RestartServices>},
          {.name = "scale",
           .arguments = "SERVICE=NUMBER...",
           .summary = "Run more or fewer containers of a service",
           .details = "The next `kvctl up` restores the numbers in the compose file.\n",
           .examples = "  kvctl scale web=5 worker=2\n",
           .flags = WithProjectFlags({TakenFlag("no-deps", FlagSpec::Kind::kBool, "true"),
                                      {.name = "yes",
                                       .help = "do not ask before replicas share a volume",
                                       .fallback = "false"}}),
           .min_arguments = 1,
           .max_arguments = -1,
           .run = RunScale}};
}

}  // namespace keelson::kvctl
