#include "cluster/control/images/service_image.h"

#include <utility>

#include "absl/algorithm/container.h"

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

}  // namespace

absl::StatusOr<std::vector<ServiceImage>> UnpinnedServices(const PinRequest& request,
                                                           const compose::Package& package) {
  std::vector<ServiceImage> services;
  for (const auto& [name, spec] : package.application.services) {
    if (spec->pinned) continue;
    if (!request.services.empty() && !absl::c_linear_search(request.services, name)) continue;
    ServiceImage one{.service = name};
    for (const compose::Build& build : package.builds) {
      if (build.service == name) one.build = &build;
    }
    const bool has_build = one.build != nullptr;
    const auto policy = EffectivePolicy(request.options, spec->pull_policy, has_build);
    if (!policy.ok()) return policy.status();
    const std::string& image = spec->image;
    one.request = {.image = image,
                   .policy = *policy,
                   .can_be_built = has_build && request.options.may_build,
                   .may_be_in_registry =
                       !has_build || image != DefaultImageName(package.application.name, name)};
    one.request.prefers_pushed_build = has_build && one.build->spec.platforms.size() > 1;
    one.request.may_assume_unchanged = request.options.may_assume_unchanged;
    services.push_back(std::move(one));
  }
  return services;
}

}  // namespace keelson::control
