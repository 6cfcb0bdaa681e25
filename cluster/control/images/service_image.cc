#include "cluster/control/images/service_image.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "base/try.h"
#include "cluster/control/images/image_survey.h"

namespace keelson::control {
namespace {

absl::StatusOr<PullPolicy> EffectivePolicy(const ImageOptions& options, const std::string& in_file,
                                           bool has_build) {
  using Kind = PullPolicy::Kind;
  auto policy = options.pull_policy ? *options.pull_policy : ParsePullPolicy(in_file);
  if (!options.pull_policy && in_file.empty()) policy = options.default_policy;
  if (options.rebuild && has_build) policy = PullPolicy{Kind::kBuild};
  if (policy.ok() && policy->kind == Kind::kBuild && !options.may_build) {
    return PullPolicy{Kind::kMissing};
  }
  return policy;
}

bool NeedsPin(const PinRequest& request, const model::ApplicationSpec& application,
              const std::string& service) {
  const auto found = application.services.find(service);
  return found != application.services.end() && !found->second->pinned &&
         (request.services.empty() || absl::c_linear_search(request.services, service));
}

// All services with the image of a build make the same request, and so get the same image.
absl::StatusOr<ImageRequest> RequestForBuild(const PinRequest& request,
                                             const model::ApplicationSpec& application,
                                             const compose::Build& build) {
  // As in Compose, --build and `pull_policy: build` concern only the selected services.
  const bool is_selected = NeedsPin(request, application, build.service);
  ImageOptions options = request.options;
  options.rebuild &= is_selected;
  const auto builder = application.services.find(build.service);
  const std::string in_file =
      builder != application.services.end() ? builder->second->pull_policy : "";
  KEELSON_TRY_VALUE(policy, EffectivePolicy(options, in_file, /*has_build=*/true));
  if (!is_selected && policy.kind == PullPolicy::Kind::kBuild)
    policy = {PullPolicy::Kind::kMissing};
  return ImageRequest{
      .image = build.image,
      .policy = policy,
      .can_be_built = options.may_build,
      .may_be_in_registry = build.image != DefaultImageName(application.name, build.service),
      .prefers_pushed_build = build.spec.platforms.size() > 1};
}

}  // namespace

const compose::Build* BuildOf(const compose::Package& package, const std::string& service) {
  const std::string& image = package.application.services.at(service)->image;
  const auto is_image = [&image](const std::string& name) { return IsSameImageName(name, image); };
  const compose::Build* other = nullptr;
  for (const compose::Build& build : package.builds) {
    if (build.service == service) return &build;
    if (other == nullptr && (is_image(build.image) || absl::c_any_of(build.spec.tags, is_image)))
      other = &build;
  }
  return other;
}

absl::StatusOr<std::vector<ServiceImage>> UnpinnedServices(const PinRequest& request,
                                                           const compose::Package& package) {
  std::vector<ServiceImage> services;
  for (const auto& [name, spec] : package.application.services) {
    if (!NeedsPin(request, package.application, name)) continue;
    ServiceImage one{.service = name, .build = BuildOf(package, name)};
    if (one.build != nullptr) {
      KEELSON_TRY_VALUE(shared, RequestForBuild(request, package.application, *one.build));
      one.request = std::move(shared);
    } else {
      KEELSON_TRY_VALUE(policy,
                        EffectivePolicy(request.options, spec->pull_policy, /*has_build=*/false));
      one.request = {.image = spec->image, .policy = policy};
    }
    one.request.may_assume_unchanged = request.options.may_assume_unchanged;
    services.push_back(std::move(one));
  }
  return services;
}

}  // namespace keelson::control
