#include "cluster/control/images/mounted_images.h"

#include <optional>
#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "base/await.h"
#include "cluster/control/deploy/service_selection.h"

namespace keelson::control {
namespace {

using OptionalPin = std::optional<std::string>;

OptionalPin PinOfService(const model::ApplicationSpec& application, const std::string& image) {
  for (const auto& [name, spec] : application.services) {
    if (spec->image == image && spec->pinned) return spec->pinned;
  }
  return std::nullopt;
}

OptionalPin PinOfMount(const model::ApplicationSpec& application, const std::string& image) {
  for (const auto& [name, spec] : application.services) {
    for (const model::MountSpec& mount : spec->mounts) {
      if (mount.source == image && mount.image.pinned) return mount.image.pinned;
    }
  }
  return std::nullopt;
}

// Returns a package whose only service has `image`, and may run where `user` does.
compose::Package PackageOfImage(const compose::Package& package, const std::string& name,
                                const model::ServiceSpec& user, const std::string& image) {
  model::ServiceSpec spec{.image = image, .platform = user.platform};
  spec.deploy.placement = user.deploy.placement;
  compose::Package alone;
  alone.application.name = package.application.name;
  alone.application.services[name] = std::move(spec);
  for (const compose::Build& build : package.builds) {
    if (build.image != image || !alone.builds.empty()) continue;
    alone.builds.push_back(build);
    alone.builds.back().service = name;
  }
  return alone;
}

// As for a service, the policies `missing` and `never` do not follow a tag that has moved.
Future<OptionalPin> PinAlone(const Context& context, const model::ClusterView& view,
                             PinRequest request, compose::Package alone) {
  const auto& services = alone.application.services;
  const PullPolicy::Kind policy =
      request.options.pull_policy.value_or(request.options.default_policy).kind;
  const bool keeps = policy == PullPolicy::Kind::kMissing || policy == PullPolicy::Kind::kNever;
  const model::Release* const current = CurrentRelease(view, alone.application.name);
  if (keeps && current != nullptr && alone.builds.empty()) {
    OptionalPin deployed = PinOfMount(current->application, services.begin()->second->image);
    if (deployed) co_return std::move(deployed);
  }
  request.services.clear();
  request.delivery = Delivery::kAll;
  KEELSON_AWAIT_OK(PinImages(context, view, request, &alone));
  const model::ServiceSpec& spec = *services.begin()->second;
  // If no agent can be asked, a container must not be replaced merely because it loses the pin.
  if (!spec.pinned && current != nullptr) co_return PinOfMount(current->application, spec.image);
  co_return OptionalPin(spec.pinned);
}

}  // namespace

Future<Done> PinMountedImages(const Context& context, const model::ClusterView& view,
                              PinRequest request, compose::Package* package) {
  model::ApplicationSpec& application = package->application;
  for (auto& entry : application.services) {
    if (!request.services.empty() && !absl::c_linear_search(request.services, entry.first))
      continue;
    for (size_t index = 0; index < entry.second->mounts.size(); ++index) {
      const model::MountSpec& mount = entry.second->mounts[index];
      if (mount.type != model::MountType::kImage || mount.image.pinned) continue;
      model::ServiceSpec spec = *entry.second;
      OptionalPin& pin = spec.mounts[index].image.pinned;
      pin = PinOfService(application, mount.source);
      if (!pin) {
        compose::Package alone =
            PackageOfImage(*package, entry.first + "-mount", spec, mount.source);
        KEELSON_AWAIT_VALUE(found, PinAlone(context, view, request, std::move(alone)));
        pin = std::move(found);
      }
      entry.second = std::move(spec);
    }
  }
  co_return Done();
}

}  // namespace keelson::control
