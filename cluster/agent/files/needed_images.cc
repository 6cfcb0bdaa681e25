#include "cluster/agent/files/needed_images.h"

namespace keelson::agent {

std::optional<std::set<std::string>> NeededImages(const model::ClusterView& view) {
  if (!view.unreadable().empty()) return std::nullopt;
  std::set<std::string> names;
  const auto add = [&names](const model::ServiceSpec& spec) {
    names.insert(ImageOf(spec));
    for (const model::MountSpec& mount : spec.mounts) {
      if (mount.type == model::MountType::kImage)
        names.insert(mount.image.pinned.value_or(mount.source));
    }
  };
  for (const auto& [id, app] : view.apps()) {
    for (const auto& [number, release] : app.releases) {
      for (const auto& [name, spec] : release.application.services) add(*spec);
    }
    for (const auto& [name, job] : app.jobs) add(*job.spec);
  }
  for (const auto& [id, task] : view.tasks()) {
    if (task.allocation) add(*task.allocation->spec);
  }
  return names;
}

}  // namespace keelson::agent
