#include "cluster/control/images/images.h"

#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/await.h"
#include "base/check.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/deploy/service_selection.h"
#include "cluster/control/images/image_builder.h"
#include "cluster/control/images/image_pinning.h"
#include "cluster/control/images/image_survey.h"
#include "cluster/control/images/image_tags.h"
#include "cluster/control/images/service_image.h"
#include "cluster/drivers/engine/image_name.h"

namespace keelson::control {
namespace {

bool IsSelected(const std::vector<std::string>& selection, const std::string& service) {
  return selection.empty() || absl::c_linear_search(selection, service);
}

bool IsOnlyBuilt(const compose::Package& package, const std::string& service) {
  const model::ApplicationSpec& application = package.application;
  const compose::Build* const build = BuildOf(package, service);
  const std::string& builder = build != nullptr ? build->service : service;
  const model::ServiceSpec& spec = *application.services.at(builder);
  return spec.image == DefaultImageName(application.name, builder) || spec.pull_policy == "build";
}

// As in Compose, an explicit pull ignores the age of an image, and always follows `latest`.
model::ServiceSpec WithPolicyOfPull(model::ServiceSpec spec) {
  const auto policy = ParsePullPolicy(spec.pull_policy);
  const bool is_latest = engine::ReadImageName(spec.image).tag == "latest";
  if (policy.ok() && (policy->kind == PullPolicy::Kind::kAlways ||
                      (policy->kind == PullPolicy::Kind::kMissing && is_latest)))
    spec.pull_policy = "always";
  return spec;
}

Future<Done> BuildOneImage(const Context& context, ImageBuilder& builder,
                           const compose::Build& build, const BuildRequest& request) {
  BuildOptions options = request.options;
  // Only a registry delivers an image for several platforms.
  if (request.push && options.platform.empty()) {
    options.platform = absl::StrJoin(build.spec.platforms, ",");
  }
  KEELSON_AWAIT_OK(builder.Build(build, options));
  if (request.push) KEELSON_AWAIT_OK(PushBuild(context, request.app, build));
  co_return Done();
}

}  // namespace

Future<std::vector<PulledImage>> PullImages(const Context& context, PullRequest request) {
  KEELSON_AWAIT_VALUE(view, ReadCluster(context));
  model::ApplicationSpec& application = request.package.application;
  PinRequest pin{.options = {.pull_policy = request.policy,
                             .may_build = false,
                             .may_assume_unchanged = false}};
  for (const auto& [name, spec] : application.services) {
    if (IsSelected(request.services, name) && !IsOnlyBuilt(request.package, name))
      pin.services.push_back(name);
  }
  for (auto& [name, spec] : application.services) spec = WithPolicyOfPull(*spec);
  std::vector<PulledImage> pulled;
  if (pin.services.empty()) co_return pulled;
  std::set<std::string> from_registries;
  Context observed = context;
  observed.on_progress = [&](const Progress& progress) {
    if (const auto* const one = std::get_if<ImagePulled>(&progress))
      from_registries.insert(one->image);
    context.Report(progress);
  };
  KEELSON_AWAIT_OK(PinImages(observed, view, pin, &request.package));
  KEELSON_AWAIT_OK(TagPulledImages(context, application, CurrentRelease(view, application.name)));
  for (const std::string& name : pin.services) {
    const model::ServiceSpec& spec = *application.services.at(name);
    pulled.push_back({name, model::ImageOf(spec), from_registries.contains(spec.image)});
  }
  co_return pulled;
}

Future<std::vector<ImageChanged>> FindDataUpgrades(const Context& context, PullRequest request) {
  const model::ApplicationSpec& application = request.package.application;
  std::vector<ImageChanged> upgrades;
  Context quiet = context;
  quiet.on_progress = [&upgrades](const Progress& progress) {
    const auto* const change = std::get_if<ImageChanged>(&progress);
    if (change != nullptr && change->upgrades_data) upgrades.push_back(*change);
  };
  KEELSON_AWAIT_VALUE(view, ReadAppView(quiet, application.name));
  PinRequest pin{.options = {.pull_policy = request.policy}, .dry_run = true};
  for (const auto& [name, spec] : application.services) {
    if (IsSelected(request.services, name) && HasStoredData(view, application, name))
      pin.services.push_back(name);
  }
  if (!pin.services.empty()) KEELSON_AWAIT(PinImages(quiet, view, pin, &request.package));
  co_return std::move(upgrades);
}

Future<int> BuildImages(const Context& context, BuildRequest request) {
  KEELSON_CHECK(context.workstation != nullptr, "images are built on a workstation");
  ImageBuilder builder(context, request.builds, std::nullopt);
  for (const compose::Build& build : request.builds) {
    if (IsSelected(request.services, build.service)) builder.Announce(build);
  }
  int count = 0;
  for (const compose::Build& build : request.builds) {
    if (!IsSelected(request.services, build.service)) continue;
    KEELSON_AWAIT_OK(context.workstation->EnginePlatform());
    KEELSON_AWAIT_RESULT(built, BuildOneImage(context, builder, build, request));
    if (!built.ok()) {
      co_return Refused(absl::FailedPreconditionError(
          absl::StrCat(build.service, ": ", built.status().message())));
    }
    context.Report(ImageBuilt{build.service, build.image});
    ++count;
  }
  co_return count;
}

Future<Done> PushBuild(const Context& context, AppId app, const compose::Build& build) {
  KEELSON_CHECK(context.workstation != nullptr, "images are pushed from a workstation");
  if (build.image == DefaultImageName(app, build.service)) {
    context.Report(ImageNotice{ImageNotice::Kind::kWarning, build.service, build.image,
                               "is not pushed: the service has no `image` that names a registry"});
    co_return Done();
  }
  std::vector<std::string> names = {build.image};
  for (const std::string& tag : build.spec.tags) {
    if (!absl::c_linear_search(names, tag)) names.push_back(tag);
  }
  for (const std::string& name : names) {
    KEELSON_AWAIT_OK(context.workstation->PushImage(name, ReportBuildOutput(context)));
  }
  co_return Done();
}

}  // namespace keelson::control
