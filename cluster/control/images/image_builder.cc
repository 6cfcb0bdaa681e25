#include "cluster/control/images/image_builder.h"

#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "base/await.h"
#include "base/check.h"

namespace keelson::control {
namespace {

// Returns the empty text if the workstation's engine builds for the right platform by default.
std::string BuildPlatform(const compose::BuildSpec& spec, const std::string& of_hosts,
                          const std::string& of_workstation) {
  if (!spec.service_platform.empty()) return spec.service_platform;
  if (spec.platforms.empty()) return of_hosts != of_workstation ? of_hosts : "";
  return absl::c_linear_search(spec.platforms, of_hosts) ? of_hosts : spec.platforms.front();
}

}  // namespace

ImageBuilder::ImageBuilder(const Context& context, const std::vector<compose::Build>& builds,
                           std::optional<std::string> hosts_platform)
    : context_(context), builds_(builds), hosts_platform_(std::move(hosts_platform)) {}

Future<Done> ImageBuilder::Build(const compose::Build& build, BuildOptions options) {
  KEELSON_CHECK(context_.workstation != nullptr, "images are built on a workstation");
  Workstation& workstation = *context_.workstation;
  KEELSON_AWAIT_VALUE(native, workstation.EnginePlatform());
  if (options.platform.empty()) {
    options.platform = BuildPlatform(build.spec, hosts_platform_.value_or(native), native);
  }
  const std::string platform = options.platform.empty() ? native : options.platform;
  if (built_.contains(build.image) && built_.at(build.image) == platform) co_return Done();
  // The loader has refused cycles.
  for (const compose::Build& other : builds_) {
    if (!absl::c_linear_search(build.spec.context_services, other.service)) continue;
    KEELSON_AWAIT_OK(Build(other, options));
  }
  compose::Build merged = build;
  std::set<std::string> names = {build.image};
  for (const compose::Build* const other : announced_) {
    if (other->spec != build.spec || built_.contains(other->image)) continue;
    if (names.insert(other->image).second) merged.spec.tags.push_back(other->image);
  }
  KEELSON_AWAIT_OK(workstation.BuildImage(merged, options, ReportBuildOutput(context_)));
  for (const std::string& name : names) {
    built_[name] = platform;
    first_names_[name] = build.image;
  }
  co_return Done();
}

}  // namespace keelson::control
