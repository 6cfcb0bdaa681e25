// down: remove an application.
#include <ostream>

#include "cluster/control/removal.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/rollout_output.h"

namespace keelson::kvctl {
namespace {

ExitCode RunDown(Invocation& invocation) {
  const auto app = ProjectName(invocation);
  if (!app.ok()) return Misused(invocation, app.status());
  Session session(invocation);
  const control::Context& context = session.context();
  const auto policy = invocation.flags().Bool("volumes") ? control::VolumePolicy::kRemove
                                                         : control::VolumePolicy::kKeep;
  const auto removal = control::RemoveApplication(context, *app, policy).Get();
  if (!removal.ok()) return invocation.Report(removal.status());
  if (!removal->was_known) {
    invocation.err() << "Warning: there is no application " << app->str()
                     << ", so nothing was removed; `kvctl ls` lists the applications, and `kvctl "
                        "volume ls` the volumes\n";
    return kOk;
  }
  const auto waited = session.WaitInterruptibly(control::WaitForRemoval(context, *app));
  if (!waited) {
    const ExitCode code = ReportDetached(invocation, *app);
    if (removal->volumes)
      invocation.err() << "No volume is removed; `kvctl volume rm` does that.\n";
    return code;
  }
  if (!waited->ok()) return invocation.Report(waited->status());
  if (!removal->volumes) {
    invocation.out() << app->str() << " is gone; its volumes are kept\n";
    return kOk;
  }
  const auto removed = control::RemoveVolumesOf(context, *removal).Get();
  if (!removed.ok()) return invocation.Report(removed.status());
  invocation.out() << app->str() << " is gone with its volumes\n";
  return kOk;
}

}  // namespace

std::vector<Command> DownCommands() {
  return {{.name = "down",
           .arguments = "",
           .summary = "Remove an application's containers",
           .details = "Volumes stay on their hosts, unless --volumes is given. External volumes, "
                      "host paths\nand directories of the project always stay.\n",
           .examples = "  kvctl down\n  kvctl down -p shop --volumes\n",
           .flags = WithProjectFlags(
               {{.name = "volumes",
                 .help = "also remove its named and anonymous volumes, with all their data",
                 .fallback = "false",
                 .short_name = "v"},
                TakenFlag("remove-orphans", FlagSpec::Kind::kBool, "true")}),
           .run = RunDown}};
}

}  // namespace keelson::kvctl
