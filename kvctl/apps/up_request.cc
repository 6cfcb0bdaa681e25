#include "kvctl/apps/up_request.h"

#include <ostream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "cluster/compose/hard_links.h"
#include "kvctl/apps/foreground.h"
#include "kvctl/apps/git_commit.h"
#include "kvctl/apps/image_mounts.h"
#include "kvctl/apps/mirror_output.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/scales.h"
#include "kvctl/apps/target.h"

namespace keelson::kvctl {
namespace {

absl::Status CheckExclusions(const ParsedFlags& flags) {
  constexpr std::pair<const char*, const char*> kExclusions[] = {
      {"force-recreate", "no-recreate"},
      {"always-recreate-deps", "no-recreate"},
      {"renew-anon-volumes", "no-recreate"},
      {"abort-on-container-exit", "abort-on-container-failure"}};
  for (const auto& [one, other] : kExclusions) {
    if (!flags.IsOn(one) || !flags.IsOn(other)) continue;
    return absl::InvalidArgumentError(
        absl::StrCat("--", one, " cannot be combined with --", other));
  }
  return absl::OkStatus();
}

// Docker Compose never touches a service that its command line does not select.
absl::Status ApplyComposeRules(const Session& session, UpRequest* request) {
  control::DeployRequest& deploy = request->deploy;
  if (deploy.services.empty()) {
    for (const auto& [name, spec] : deploy.package.application.services) {
      deploy.services.push_back(name);
    }
  }
  if (deploy.services.empty()) {
    return absl::InvalidArgumentError("no service is selected; name one, or enable a --profile");
  }
  KEELSON_TRY_VALUE(orphans, OrphansToRemove(session, request->project));
  deploy.scope.removed = std::move(orphans);
  deploy.roll_back = false;
  deploy.images.default_policy = {control::PullPolicy::Kind::kMissing};
  return absl::OkStatus();
}

void WarnOfMoreWriters(const Session& session, const control::DeployRequest& request) {
  const model::ApplicationSpec& application = request.package.application;
  const control::ServiceNames selected =
      control::SelectedServices(application, request.services, request.scope);
  std::map<std::string, int64_t> writers;
  for (const auto& [name, spec] : application.services) {
    const int64_t count = request.scale.contains(name) ? request.scale.at(name) : ReplicasOf(*spec);
    if (count > 1 && selected.contains(name) && WriteToSameData(*spec, *spec))
      writers[name] = count;
  }
  if (!writers.empty()) WarnOfSharedData(session, application.name, writers, &application);
}

}  // namespace

absl::StatusOr<control::ImageOptions> ImageOptionsOf(const ParsedFlags& flags) {
  control::ImageOptions options{.rebuild = flags.IsOn("build"),
                                .may_build = !flags.IsOn("no-build")};
  const std::string text = flags.Has("pull") ? flags.String("pull") : "";
  if (text.empty() || text == "policy") return options;
  KEELSON_TRY_VALUE(policy, control::ParsePullPolicy(text));
  options.pull_policy = policy;
  return options;
}

bool RunsInForeground(const Invocation& invocation) {
  const ParsedFlags& flags = invocation.flags();
  if (flags.Bool("detach") || flags.Bool("no-start")) return false;
  return invocation.is_compose() ? !flags.Bool("wait") : AbortsOnExit(flags);
}

absl::Status CheckUpFlags(const Invocation& invocation) {
  const ParsedFlags& flags = invocation.flags();
  const bool names_attached = invocation.is_compose() && flags.Given("attach");
  if (names_attached && flags.Bool("attach-dependencies")) {
    return absl::InvalidArgumentError("--attach cannot be combined with --attach-dependencies");
  }
  const bool is_unattended =
      flags.Bool("no-start") || (!invocation.is_compose() && flags.Bool("detach"));
  if (flags.Given("wait-timeout") && (is_unattended || RunsInForeground(invocation))) {
    return absl::InvalidArgumentError(
        "--wait-timeout limits the wait for the services, and these flags have none; use it with "
        "--wait alone");
  }
  if (RunsInForeground(invocation)) return absl::OkStatus();
  if (AbortsOnExit(flags) || names_attached || flags.Bool("attach-dependencies")) {
    return absl::InvalidArgumentError(
        "the flags that attach to containers or await their exit need a run in the foreground, "
        "which --detach, --wait and --no-start exclude");
  }
  if (flags.Given("timeout")) {
    return absl::InvalidArgumentError(
        "--timeout applies only to a run in the foreground; a container that is replaced gets its "
        "`stop_grace_period`, so set that, or run `stop --timeout` first");
  }
  return absl::OkStatus();
}

absl::StatusOr<UpRequest> UpRequestOf(const Session& session,
                                      const std::vector<std::string>& services,
                                      const std::vector<std::string>& scales) {
  using Reach = control::DeployScope::Reach;
  const Invocation& invocation = session.invocation();
  const ParsedFlags& flags = invocation.flags();
  KEELSON_TRY(CheckExclusions(flags));
  auto project = LoadProject(invocation, services);
  if (!project.ok()) return absl::InvalidArgumentError(project.status().message());
  auto package = PackProject(invocation, *project);
  if (!package.ok()) return absl::InvalidArgumentError(package.status().message());
  for (const std::string& warning : compose::HardLinkWarnings(package->mounts))
    invocation.err() << warning << "\n";
  KEELSON_TRY(CheckImageMounts(session, package->application));
  ApplyCopiesFlag(flags, &*package);
  KEELSON_TRY_VALUE(scale, ParseScales(scales));
  for (const auto& [name, replicas] : scale) {
    if (!invocation.is_compose() || package->application.services.contains(name)) continue;
    return absl::InvalidArgumentError(absl::StrCat("--scale: there is no service \"", name, "\""));
  }
  KEELSON_TRY_VALUE(images, ImageOptionsOf(flags));
  UpRequest request{*std::move(project), {.package = *std::move(package), .services = services}};
  control::DeployRequest& deploy = request.deploy;
  deploy.commit = GitCommitOf(request.project.directory);
  deploy.scale = scale;
  if (flags.Has("new-volume")) deploy.new_volumes = flags.List("new-volume");
  deploy.force_recreate = flags.IsOn("force-recreate");
  deploy.images = images;
  if (flags.IsOn("take-over")) deploy.compose_containers = control::ComposePolicy::kTakeOver;
  if (flags.IsOn("no-deps")) deploy.scope.reach = Reach::kWithoutDependencies;
  deploy.scope.keep_deployed = flags.IsOn("no-recreate");
  deploy.scope.recreate_dependencies = flags.IsOn("always-recreate-deps");
  WarnOfMoreWriters(session, deploy);
  if (!invocation.is_compose()) return request;
  KEELSON_TRY(ApplyComposeRules(session, &request));
  return request;
}

}  // namespace keelson::kvctl
