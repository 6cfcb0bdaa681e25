#include "cluster/control/data/anonymous_volumes.h"

#include <set>

#include "cluster/control/cluster_reader.h"
#include "cluster/control/data/project_data.h"

namespace keelson::control {
namespace {

bool IsAnonymousMount(const model::MountSpec& mount) {
  return LocalDataOf(mount) == model::DataKind::kAnonymousVolume;
}

// Returns whether the target has a distinct name, or nothing if it has no volume yet.
std::optional<bool> HasDistinctName(const model::ClusterView& view, const SlotId& slot,
                                    const std::string& target) {
  const model::Release* const current = DesiredRelease(view, slot.app());
  const model::MountSpec* const stored =
      current != nullptr ? FindMount(current->application, slot.service.name, target) : nullptr;
  if (stored != nullptr && IsAnonymousMount(*stored)) return stored->volume.distinct;
  if (ValidRecordOf(view, model::DistinctVolumeName(slot, target))) return true;
  const auto usual = ValidRecordOf(view, model::AnonymousVolumeName(slot, target));
  if (!usual) return std::nullopt;
  // The record of an earlier version's volume names only one of the targets that shared it.
  return !usual->adopted && (usual->path != target || usual->owner.service != slot.service);
}

}  // namespace

void SeparateAnonymousVolumes(const model::ClusterView& view, model::ApplicationSpec* application) {
  std::set<std::string> taken;  // The services a-b and a_b have the same usual names, too.
  for (auto& [name, shared] : application->services) {
    const SlotId slot{{application->name, name}, IsGlobal(*shared) ? SlotId::kGlobal : 1};
    model::ServiceSpec spec = *shared;
    std::vector<model::MountSpec*> fresh;
    for (model::MountSpec& mount : spec.mounts) {
      if (!IsAnonymousMount(mount)) continue;
      const std::optional<bool> distinct = HasDistinctName(view, slot, mount.target);
      mount.volume.distinct = distinct.value_or(false);
      if (distinct) taken.insert(model::AnonymousVolumeName(slot, mount));
      if (!distinct) fresh.push_back(&mount);
    }
    // An older agent would ignore the field, and its upgrade would then change the volume.
    for (model::MountSpec* const mount : fresh) {
      mount->volume.distinct = !taken.insert(model::AnonymousVolumeName(slot, *mount)).second &&
                               AllAgentsAreCurrent(view);
    }
    if (spec != *shared) shared = std::move(spec);
  }
}

}  // namespace keelson::control
