// pull, build: prepare images before `up` needs them.
#include <ostream>
#include <utility>

#include "cluster/control/images.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/session.h"

namespace keelson::kvctl {
namespace {

using Kind = FlagSpec::Kind;

// Unlike LoadPackage, it prints no notices: they concern the deployment.
absl::StatusOr<compose::Package> LoadPackageQuietly(const Invocation& invocation) {
  const auto project = LoadProject(invocation, invocation.arguments());
  if (!project.ok()) return project.status();
  return compose::Pack(*project, *compose::DiskFiles(invocation.in()));
}

ExitCode RunPull(Invocation& invocation) {
  auto package = LoadPackageQuietly(invocation);
  if (!package.ok()) return Misused(invocation, package.status());
  control::PullRequest request{.package = *std::move(package), .services = invocation.arguments()};
  if (const std::string& text = invocation.flags().String("policy"); !text.empty()) {
    const auto policy = control::ParsePullPolicy(text);
    if (!policy.ok()) return Misused(invocation, policy.status());
    request.policy = *policy;
  }
  const Session session(invocation);
  const auto pulled = control::PullImages(session.context(), std::move(request)).Get();
  if (!pulled.ok()) return invocation.Report(pulled.status());
  if (pulled->empty()) invocation.err() << "No selected service has an image in a registry.\n";
  for (const control::PulledImage& image : *pulled) {
    invocation.out() << image.service << ": " << image.reference << "\n";
  }
  return kOk;
}

ExitCode RunBuild(Invocation& invocation) {
  const auto package = LoadPackageQuietly(invocation);
  if (!package.ok()) return Misused(invocation, package.status());
  const ParsedFlags& flags = invocation.flags();
  const control::BuildRequest request{.builds = package->builds,
                                      .services = invocation.arguments(),
                                      .options = {.arguments = flags.List("build-arg"),
                                                  .platform = flags.String("platform"),
                                                  .no_cache = flags.Bool("no-cache"),
                                                  .pull = flags.Bool("pull"),
                                                  .quiet = flags.Bool("quiet")},
                                      .push = flags.Bool("push")};
  const Session session(invocation);
  const auto count = control::BuildImages(session.context(), request).Get();
  if (!count.ok()) return invocation.Report(count.status());
  if (*count == 0) invocation.err() << "No selected service has a `build`.\n";
  return kOk;
}

}  // namespace

std::vector<Command> ImageCommands() {
  return {{.name = "pull",
           .arguments = "[SERVICE...]",
           .summary = "Pull images on the hosts that will run them",
           .details = "Pulls the current images with the logins of `docker login` on this machine. "
                      "Running containers\n"
                      "do not change until the next `kvctl up`.\n",
           .examples = "  kvctl pull\n  kvctl pull web\n",
           .flags = WithProjectFlags({{.name = "policy",
                                       .kind = Kind::kString,
                                       .value_name = "POLICY",
                                       .help = "always, or missing: only if no host has the image",
                                       .choices = {"always", "missing"}}}),
           .max_arguments = -1,
           .run = RunPull},
          {.name = "build",
           .arguments = "[SERVICE...]",
           .summary = "Build the images of a compose project",
           .details = "Runs `docker build` on this machine. The next `kvctl up` sends the images "
                      "to the hosts, so no\n"
                      "registry is needed.\n",
           .examples = "  kvctl build\n  kvctl build --no-cache --build-arg VERSION=2 web\n",
           .flags = WithProjectFlags(
               {{.name = "build-arg",
                 .kind = Kind::kWords,
                 .value_name = "NAME=VALUE",
                 .help = "build argument; overrides the compose file"},
                {.name = "no-cache", .help = "do not use the build cache", .fallback = "false"},
                {.name = "pull", .help = "pull newer base images", .fallback = "false"},
                {.name = "push",
                 .help = "push the images to their registry afterwards",
                 .fallback = "false"},
                {.name = "platform",
                 .kind = Kind::kString,
                 .value_name = "OS/ARCHITECTURE",
                 .help = "platform of the hosts, if this machine's differs: linux/arm64"},
                {.name = "quiet",
                 .help = "print only errors",
                 .fallback = "false",
                 .short_name = "q"}}),
           .max_arguments = -1,
           .run = RunBuild,
           .asks_members = false}};
}

}  // namespace keelson::kvctl
