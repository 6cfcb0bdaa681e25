// pull, build, push: prepare images before `up` needs them.
#include <algorithm>
#include <ostream>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "cluster/control/apps/service_changes.h"
#include "cluster/control/deploy/service_selection.h"
#include "cluster/control/images/images.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/session.h"
#include "kvctl/apps/verbs.h"

namespace keelson::kvctl {
namespace {

using Kind = FlagSpec::Kind;

// Unlike LoadPackage, it prints no notices and needs no secrets: both concern the deployment.
absl::StatusOr<compose::Package> LoadPackageQuietly(const Invocation& invocation) {
  KEELSON_TRY_VALUE(project, LoadProject(invocation, invocation.arguments()));
  project.selected.emplace();
  return compose::Pack(project, *compose::DiskFiles(invocation.in()));
}

// Returns the named services, or all. `dependencies` is the switch that adds theirs.
std::vector<std::string> ServicesOf(const Invocation& invocation, const compose::Package& package,
                                    const std::string& dependencies) {
  control::ServiceNames names = control::NamedOrAll(package.application, invocation.arguments());
  if (invocation.flags().Bool(dependencies))
    names = control::WithDependencies(package.application, names);
  return {names.begin(), names.end()};
}

// Returns the groups of services that are pulled together. A failure affects a whole group.
std::vector<std::vector<std::string>> PullGroups(const Invocation& invocation,
                                                 const compose::Package& package) {
  const ParsedFlags& flags = invocation.flags();
  std::vector<std::string> services = ServicesOf(invocation, package, "include-deps");
  if (flags.Bool("ignore-buildable")) {
    for (const compose::Build& build : package.builds) std::erase(services, build.service);
  }
  const bool apart = flags.Bool("ignore-pull-failures") || flags.Bool("no-parallel");
  std::vector<std::vector<std::string>> groups;
  for (const std::string& service : services) {
    if (apart || groups.empty()) groups.emplace_back();
    groups.back().push_back(service);
  }
  return groups;
}

void PrintPulled(const Invocation& invocation, const control::PullRequest& request,
                 const std::vector<control::PulledImage>& pulled) {
  if (!invocation.is_compose()) {
    for (const control::PulledImage& image : pulled)
      ResultStream(invocation) << image.service << ": " << image.reference << "\n";
    return;
  }
  for (const std::string& service : request.services) {
    const auto image = std::ranges::find(pulled, service, &control::PulledImage::service);
    if (image == pulled.end()) {
      invocation.err() << " " << service << " Skipped No image to be pulled\n";
      continue;
    }
    if (!image->is_from_registry) {
      invocation.err() << " Image " << request.package.application.services.at(service)->image
                       << " Skipped Image is already present locally\n";
    }
    ResultStream(invocation) << service << ": " << image->reference << "\n";
  }
}

void AdviseBuild(const Invocation& invocation, const compose::Package& package,
                 const std::set<std::string>& failed) {
  std::string services;
  for (const compose::Build& build : package.builds) {
    if (failed.contains(build.service)) absl::StrAppend(&services, " ", build.service);
  }
  if (services.empty()) return;
  invocation.err() << "Some service image(s) must be built from source by running:\n    kvctl "
                   << (invocation.is_compose() ? "compose " : "") << "build" << services << "\n";
}

ExitCode RunPull(Invocation& invocation) {
  const ParsedFlags& flags = invocation.flags();
  KVCTL_PARSE_VALUE(invocation, package, LoadPackageQuietly(invocation));
  control::PullRequest request{.package = std::move(package)};
  if (const std::string& text = flags.String("policy"); !text.empty()) {
    KVCTL_PARSE_VALUE(invocation, policy, control::ParsePullPolicy(text));
    request.policy = policy;
  }
  const Session session(invocation);
  bool any = false;
  std::set<std::string> failed;
  for (std::vector<std::string>& group : PullGroups(invocation, request.package)) {
    request.services = std::move(group);
    const auto pulled = control::PullImages(session.context(), request).Get();
    any |= !pulled.ok() || !pulled->empty();
    const ExitCode code = pulled.ok() ? kOk : invocation.Report(pulled.status());
    if (code != kOk && !flags.Bool("ignore-pull-failures")) return code;
    if (code != kOk) failed.insert(request.services.begin(), request.services.end());
    if (code == kOk && !flags.Bool("quiet")) PrintPulled(invocation, request, *pulled);
  }
  AdviseBuild(invocation, request.package, failed);
  if (!any) invocation.err() << "No selected service has an image in a registry.\n";
  return kOk;
}

control::BuildOptions BuildOptionsOf(const ParsedFlags& flags) {
  control::BuildOptions options{
      .arguments = flags.List("build-arg"),
      .platform = flags.Has("platform") ? flags.String("platform") : "",
      .no_cache = flags.Bool("no-cache"),
      .pull = flags.Bool("pull"),
      .quiet = flags.Bool("quiet") || flags.String("progress") == "quiet"};
  for (const char* name : {"builder", "ssh", "provenance", "sbom", "memory"}) {
    if (!flags.Given(name)) continue;
    for (const std::string& value : flags.List(name))
      options.flags.push_back(absl::StrCat("--", name, "=", value));
  }
  if (flags.Bool("compress")) options.flags.emplace_back("--compress");
  return options;
}

ExitCode RunBuild(Invocation& invocation) {
  KVCTL_PARSE_VALUE(invocation, package, LoadPackageQuietly(invocation));
  const ParsedFlags& flags = invocation.flags();
  const control::BuildRequest request{
      .builds = package.builds,
      .services = ServicesOf(invocation, package, "with-dependencies"),
      .options = BuildOptionsOf(flags),
      .push = flags.Bool("push"),
      .app = package.application.name};
  const Session session(invocation);
  KVCTL_TRY_VALUE(invocation, count, control::BuildImages(session.context(), request).Get());
  if (count == 0) invocation.err() << "No selected service has a `build`.\n";
  return kOk;
}

}  // namespace

absl::StatusOr<int> PushImages(Session& session) {
  const Invocation& invocation = session.invocation();
  const auto package = LoadPackageQuietly(invocation);
  if (!package.ok()) return absl::InvalidArgumentError(package.status().message());
  const std::vector<std::string> services = ServicesOf(invocation, *package, "include-deps");
  const control::Context& context = session.context();
  for (const compose::Build& build : package->builds) {
    if (!absl::c_linear_search(services, build.service)) continue;
    const auto pushed = control::PushBuild(context, package->application.name, build).Get();
    const ExitCode code = pushed.ok() ? kOk : invocation.Report(control::Refused(pushed.status()));
    if (code != kOk && !invocation.flags().Bool("ignore-push-failures")) return code;
  }
  return kOk;
}

std::vector<Command> ImageCommands() {
  return {
      {.name = "pull",
       .arguments = "[SERVICE...]",
       .summary = "Pull images on the hosts that will run them",
       .details = "Pulls the current images with the logins of `docker login` on this machine. "
                  "Running containers\n"
                  "do not change until the next `kvctl up`.\n",
       .examples = "  kvctl pull\n  kvctl pull web\n",
       .flags = WithProjectFlags(WithComposeFlags("pull", {})),
       .max_arguments = -1,
       .run = RunPull},
      {.name = "build",
       .arguments = "[SERVICE...]",
       .summary = "Build the images of a compose project",
       .details = "Runs `docker build` on this machine. The next `kvctl up` sends the images "
                  "to the hosts, so no\n"
                  "registry is needed.\n",
       .examples = "  kvctl build\n  kvctl build --no-cache --build-arg VERSION=2 web\n",
       .flags = WithProjectFlags(WithComposeFlags(
           "build", {{.name = "platform",
                      .kind = Kind::kString,
                      .value_name = "OS/ARCHITECTURE",
                      .help = "platform of the hosts, if this machine's differs: linux/arm64"}})),
       .max_arguments = -1,
       .run = RunBuild,
       .asks_members = false}};
}

}  // namespace keelson::kvctl
