// stop, start, restart, scale: change a deployed application without its compose file.
#include "cluster/control/lifecycle.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/rollout_output.h"
#include "kvctl/apps/scales.h"

namespace keelson::kvctl {
namespace {

template <auto kChange>
ExitCode RunForServices(Invocation& invocation) {
  return ChangeAndFollow(invocation, [&](const control::Context& context, const model::AppId& app) {
    return kChange(context, app, invocation.arguments());
  });
}

ExitCode RunStop(Invocation& invocation) {
  return ChangeAndFollow(invocation, [&](const control::Context& context, const model::AppId& app) {
    return control::StopServices(context, app, invocation.arguments());
  });
}

ExitCode RunScale(Invocation& invocation) {
  const auto replicas = ParseScales(invocation.arguments());
  if (!replicas.ok()) return Misused(invocation, replicas.status());
  return ChangeAndFollow(invocation, [&](const control::Context& context, const model::AppId& app) {
    return control::Scale(context, app, *replicas);
  });
}

}  // namespace

std::vector<Command> ChangeCommands() {
  return {{.name = "stop",
           .arguments = "[SERVICE...]",
           .summary = "Stop services, and keep their containers",
           .details = "Stops the named services, or the whole application.\n",
           .examples = "  kvctl stop web\n",
           .flags = WithProjectFlags({}),
           .max_arguments = -1,
           .run = RunStop},
          {.name = "start",
           .arguments = "[SERVICE...]",
           .summary = "Start stopped services",
           .details = "Starts the named services, or the whole application.\n",
           .examples = "  kvctl start web\n",
           .flags = WithProjectFlags({}),
           .max_arguments = -1,
           .run = RunForServices<control::StartServices>},
          {.name = "restart",
           .arguments = "[SERVICE...]",
           .summary = "Replace the containers of services without changing them",
           .details = "Containers are replaced one after another, as in an update. Clients see no "
                      "downtime if old "
                      "and new\ncontainers can run together. Volumes are kept.\n",
           .examples = "  kvctl restart web\n",
           .flags = WithProjectFlags({}),
           .max_arguments = -1,
           .run = RunForServices<control::RestartServices>},
          {.name = "scale",
           .arguments = "SERVICE=NUMBER...",
           .summary = "Run more or fewer containers of a service",
           .details = "The next `kvctl up` restores the numbers in the compose file.\n",
           .examples = "  kvctl scale web=5 worker=2\n",
           .flags = WithProjectFlags({}),
           .min_arguments = 1,
           .max_arguments = -1,
           .run = RunScale}};
}

}  // namespace keelson::kvctl
