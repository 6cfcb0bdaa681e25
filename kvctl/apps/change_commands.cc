// stop, start, restart, scale: an application that runs changes without its files.
#include <ostream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "kvctl/apps/application_store.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/scales.h"

namespace keelson::kvctl {
namespace {

ExitCode RunStop(Invocation& invocation) {
  return ChangeAndFollow(invocation, [&](model::Wanted& wanted, const StoredApplication&) {
    if (invocation.arguments().empty()) wanted.stopped = true;
    for (const std::string& service : invocation.arguments()) {
      wanted.stopped_services.push_back(service);
    }
  });
}

ExitCode RunStart(Invocation& invocation) {
  return ChangeAndFollow(invocation, [&](model::Wanted& wanted, const StoredApplication&) {
    wanted.stopped = false;
    if (invocation.arguments().empty()) wanted.stopped_services.clear();
    for (const std::string& service : invocation.arguments()) {
      std::erase(wanted.stopped_services, service);
    }
  });
}

ExitCode RunRestart(Invocation& invocation) {
  return ChangeAndFollow(invocation, [&](model::Wanted& wanted, const StoredApplication& stored) {
    std::vector<std::string> services = invocation.arguments();
    if (services.empty() && stored.application() != nullptr) {
      for (const auto& [name, spec] : stored.application()->MembersOf("services")) {
        services.push_back(name);
      }
    }
    for (const std::string& service : services) ++wanted.renewed[service];
  });
}

ExitCode RunScale(Invocation& invocation) {
  const auto scale = ParseScales(invocation.arguments());
  if (!scale.ok()) return invocation.Misused(std::string(scale.status().message()));
  return ChangeAndFollow(invocation, [&](model::Wanted& wanted, const StoredApplication&) {
    for (const auto& [service, number] : *scale) wanted.scale[service] = number;
  });
}

}  // namespace

std::vector<Command> ChangeCommands() {
  return {{.name = "stop",
           .arguments = "[SERVICE...]",
           .summary = "Stop services, and keep their containers",
           .details = "All of the application, or those that are named.\n",
           .examples = "  kvctl stop web\n",
           .flags = WithProjectFlags({}),
           .max_arguments = -1,
           .run = RunStop},
          {.name = "start",
           .arguments = "[SERVICE...]",
           .summary = "Start what was stopped",
           .details = "All of the application, or the services that are named.\n",
           .examples = "  kvctl start web\n",
           .flags = WithProjectFlags({}),
           .max_arguments = -1,
           .run = RunStart},
          {.name = "restart",
           .arguments = "[SERVICE...]",
           .summary = "Replace the containers of services by new ones of the same kind",
           .details = "One after the other, as in an update: who asks the service notices nothing "
                      "where two of\nits containers may run side by side. Volumes stay.\n",
           .examples = "  kvctl restart web\n",
           .flags = WithProjectFlags({}),
           .max_arguments = -1,
           .run = RunRestart},
          {.name = "scale",
           .arguments = "SERVICE=NUMBER...",
           .summary = "Run more or fewer containers of a service",
           .details = "Until the next `kvctl up`, which goes by the file again.\n",
           .examples = "  kvctl scale web=5 worker=2\n",
           .flags = WithProjectFlags({}),
           .min_arguments = 1,
           .max_arguments = -1,
           .run = RunScale}};
}

}  // namespace keelson::kvctl
