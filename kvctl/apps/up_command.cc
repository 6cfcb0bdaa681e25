// up: deploy a compose project.
#include <ostream>
#include <utility>

#include "cluster/control/deploy.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/log_output.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/rollout_output.h"
#include "kvctl/apps/scales.h"

namespace keelson::kvctl {
namespace {

using Kind = FlagSpec::Kind;

absl::StatusOr<control::ImageOptions> ImageOptionsOf(const ParsedFlags& flags) {
  control::ImageOptions options{.rebuild = flags.Bool("build"),
                                .may_build = !flags.Bool("no-build")};
  if (flags.String("pull").empty()) return options;
  const auto policy = control::ParsePullPolicy(flags.String("pull"));
  if (!policy.ok()) return policy.status();
  options.pull_policy = *policy;
  return options;
}

absl::StatusOr<control::DeployRequest> DeployRequestOf(const Invocation& invocation) {
  const ParsedFlags& flags = invocation.flags();
  auto package = LoadPackage(invocation);
  if (!package.ok()) return package.status();
  const auto scale = ParseScales(flags.List("scale"));
  if (!scale.ok()) return scale.status();
  const auto images = ImageOptionsOf(flags);
  if (!images.ok()) return images.status();
  return control::DeployRequest{.package = *std::move(package),
                                .services = invocation.arguments(),
                                .scale = *scale,
                                .new_volumes = flags.List("new-volume"),
                                .images = *images,
                                .compose_containers = flags.Bool("take-over")
                                                          ? control::ComposePolicy::kTakeOver
                                                          : control::ComposePolicy::kRefuse};
}

ExitCode RunUp(Invocation& invocation) {
  auto request = DeployRequestOf(invocation);
  if (!request.ok()) return Misused(invocation, request.status());
  Session session(invocation);
  const auto rollout = control::Deploy(session.context(), *std::move(request)).Get();
  if (!rollout.ok()) return session.ReportFailedChange(rollout.status());
  const model::AppId& app = rollout->app;
  if (invocation.flags().Bool("detach")) {
    invocation.out() << app.str() << ": release " << rollout->release << " is on its way\n";
    return kOk;
  }
  const ExitCode code = FollowRollout(session, *rollout);
  if (code != kOk) return code;
  invocation.out() << app.str() << ": release " << rollout->release << " runs\n";
  return invocation.flags().Bool("attach") ? ShowLogs(session, app, {}, {.follow = true}) : kOk;
}

std::vector<FlagSpec> UpFlags() {
  return WithProjectFlags(
      {{.name = "detach",
        .help = "do not wait for the rollout",
        .fallback = "false",
        .short_name = "d"},
       {.name = "attach",
        .help = "follow the logs afterwards; Ctrl-C leaves the containers running",
        .fallback = "false"},
       {.name = "scale",
        .kind = Kind::kWords,
        .value_name = "SERVICE=NUMBER",
        .help = "number of replicas of a service; overrides the compose file"},
       {.name = "new-volume",
        .kind = Kind::kWords,
        .value_name = "VOLUME",
        .help =
            "let this volume start empty, once, if its data is lost or its host cannot be used"},
       {.name = "take-over",
        .help = "replace the containers that Docker Compose runs for this project on the hosts",
        .fallback = "false"},
       TakenFlag("remove-orphans", Kind::kBool, "true"),
       TakenFlag("wait", Kind::kBool, "true"),
       {.name = "build",
        .help = "rebuild the images of services with a `build`",
        .fallback = "false"},
       {.name = "no-build", .help = "build no image, even if no host has it", .fallback = "false"},
       {.name = "pull",
        .kind = Kind::kString,
        .value_name = "POLICY",
        .help = "when to ask the registry: always, missing (if no host has the image) or never",
        .choices = {"always", "missing", "never"}}});
}

}  // namespace

std::vector<Command> UpCommands() {
  return {
      {.name = "up",
       .arguments = "[SERVICE...]",
       .summary = "Deploy a compose project on the hosts of the cluster",
       .details =
           R"(Uses the compose file of this directory unchanged. Services are placed on the hosts with the most
free capacity, reach each other by name, and are replaced when a host is lost. Files beside the
compose file are copied to the hosts. Naming services limits the change to them and their
dependencies.

Waits until all services are ready, and exits with 0. If a service fails, the application is rolled
back and the exit code is 1. Ctrl-C ends only the wait, with exit code 5. After a change, only the
containers that differ are replaced. Clients see no downtime if old and new containers can run
together.
)",
       .examples = R"(  kvctl up
  kvctl up -f compose.yaml -f prod.yaml -p shop
  kvctl up --scale web=3 -d
)",
       .flags = UpFlags(),
       .max_arguments = -1,
       .run = RunUp}};
}

}  // namespace keelson::kvctl
