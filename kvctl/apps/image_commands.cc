// pull, build: images, before `up` needs them.
#include <algorithm>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "kvctl/apps/cluster_reader.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/image_build.h"
#include "kvctl/apps/image_preparation.h"
#include "kvctl/apps/project_flags.h"

namespace keelson::kvctl {
namespace {

using Kind = FlagSpec::Kind;

absl::StatusOr<compose::Package> ReadPackage(const Invocation& invocation) {
  const auto project = LoadProject(invocation, invocation.arguments());
  if (!project.ok()) return project.status();
  return compose::Pack(*project, *compose::DiskFiles(invocation.in()));
}

bool IsMeant(const Invocation& invocation, const std::string& service) {
  const std::vector<std::string>& names = invocation.arguments();
  return names.empty() || std::find(names.begin(), names.end(), service) != names.end();
}

ExitCode RunPull(Invocation& invocation) {
  auto package = ReadPackage(invocation);
  if (!package.ok()) return invocation.Misused(std::string(package.status().message()));
  const auto now = ReadCluster(invocation.client());
  if (!now.ok()) return invocation.Report(now.status());
  const std::string app = package->application.TextOf("name");
  ImageOrders orders{.policy = invocation.flags().String("policy"), .no_build = true};
  for (const auto& [name, spec] : package->application.MembersOf("services")) {
    // No registry has what only a build names.
    const bool is_built = spec.TextOf("image") == absl::StrCat(app, "-", name) ||
                          spec.TextOf("pull_policy") == "build";
    if (IsMeant(invocation, name) && !is_built) orders.services.push_back(name);
  }
  if (orders.services.empty()) {
    invocation.err() << "No service that is meant has an image of a registry.\n";
    return kOk;
  }
  const absl::Status pulled =
      PrepareImages(invocation, *now, Preparation::kBuildAndPull, orders, &*package);
  if (!pulled.ok()) return invocation.Report(pulled);
  const JsonValue& services = *package->application.Find("services");
  for (const std::string& name : orders.services) {
    const JsonValue& spec = *services.Find(name);
    invocation.out() << name << ": " << spec.TextOf("pinned", spec.TextOf("image")) << "\n";
  }
  return kOk;
}

ExitCode RunBuild(Invocation& invocation) {
  const auto package = ReadPackage(invocation);
  if (!package.ok()) return invocation.Misused(std::string(package.status().message()));
  const ParsedFlags& flags = invocation.flags();
  const BuildOptions options{.arguments = flags.List("build-arg"),
                             .platform = flags.String("platform"),
                             .no_cache = flags.Bool("no-cache"),
                             .pull = flags.Bool("pull"),
                             .quiet = flags.Bool("quiet")};
  bool any = false;
  for (const compose::Build& build : package->builds) {
    if (!IsMeant(invocation, build.service)) continue;
    const auto engine = LocalEngine::Find();
    if (!engine.ok()) return invocation.Report(engine.status());
    absl::Status status = engine->Build(invocation, build, options);
    if (status.ok() && flags.Bool("push")) status = engine->Push(invocation, build.image);
    if (!status.ok()) {
      return invocation.Report(client::WithOutcome(
          absl::FailedPreconditionError(absl::StrCat(build.service, ": ", status.message())),
          client::Outcome::kFailed));
    }
    invocation.out() << build.service << ": " << build.image << " is built\n";
    any = true;
  }
  if (!any) invocation.err() << "No service that is meant has a `build`.\n";
  return kOk;
}

}  // namespace

std::vector<Command> ImageCommands() {
  return {
      {.name = "pull",
       .arguments = "[SERVICE...]",
       .summary = "Bring images to the hosts where they will run",
       .details = "Takes what registries have now, with the logins of `docker login` here. Changes "
                  "nothing that runs:\n`kvctl up` does.\n",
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
       .summary = "Build the images that a compose file says how to build",
       .details =
           "On the engine of this machine, by `docker build`. The next `kvctl up` sends them "
           "to the hosts; no registry\nis needed.\n",
       .examples = "  kvctl build\n  kvctl build --no-cache --build-arg VERSION=2 web\n",
       .flags = WithProjectFlags(
           {{.name = "build-arg",
             .kind = Kind::kWords,
             .value_name = "NAME=VALUE",
             .help = "a variable of the build, in place of the file's"},
            {.name = "no-cache", .help = "build every step anew", .fallback = "false"},
            {.name = "pull", .help = "get newer images to build from", .fallback = "false"},
            {.name = "push", .help = "push them to their registry afterwards", .fallback = "false"},
            {.name = "platform",
             .kind = Kind::kString,
             .value_name = "OS/ARCHITECTURE",
             .help = "what hosts are, if this machine is something else: linux/arm64"},
            {.name = "quiet",
             .help = "show only what fails",
             .fallback = "false",
             .short_name = "q"}}),
       .max_arguments = -1,
       .run = RunBuild,
       .asks_members = false}};
}

}  // namespace keelson::kvctl
