#include "cluster/control/data/volume_choice.h"

#include "absl/algorithm/container.h"
#include "cluster/compose/data_places.h"
#include "cluster/content/manifest.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/model/inventory.h"

namespace keelson::control {
namespace {

// Whether `inner` is the same path as `outer`, or lies below it.
bool MountContains(const compose::Mount& outer, const compose::Mount& inner) {
  return absl::c_any_of(inner.places, [&outer](const VolumeChoice::Place& place) {
    return place.volume == outer.places.front().volume;
  });
}

}  // namespace

VolumeChoice::VolumeChoice(const model::ClusterView& view, const compose::Package& package,
                           bool keeps_other_services)
    : app_(package.application.name.str()), mounts_(package.mounts) {
  if (mounts_.empty()) return;
  for (const model::VolumeCopy& copy : model::VolumesIn(view)) {
    if (!copy.record || !copy.record->removed) existing_.insert(copy.name);
  }
  if (const model::Release* const current = DesiredRelease(view, package.application.name)) {
    for (const auto& [name, spec] : current->application.services) {
      const bool stays = keeps_other_services && !package.application.services.contains(name);
      for (const model::MountSpec& mount : spec->mounts) {
        if (mount.type != model::MountType::kData) continue;
        existing_.insert(mount.source);
        if (stays && !mount.read_only)
          other_writers_.push_back({mount.source, mount.content ? mount.content->subpath : ""});
      }
    }
  }
  FindRoots(view);
}

void VolumeChoice::FindRoots(const model::ClusterView& view) {
  std::set<std::string> unmatched = existing_;
  for (const compose::Mount& mount : mounts_) {
    // Each place is that of the path itself or of one of its parents.
    std::string path = mount.real_path;
    for (const Place& place : mount.places) {
      const bool is_own = &place == &mount.places.front() || (!mount.exists && place.is_file);
      if (!is_own) path = content::ParentOf(path);
      if (!existing_.contains(place.volume)) continue;
      roots_.emplace(path, is_own ? place : Place{place.volume});
      unmatched.erase(place.volume);
    }
    if (!mount.link_volume || !existing_.contains(*mount.link_volume)) continue;
    link_volumes_.emplace(mount.places.front().volume, *mount.link_volume);
    roots_.emplace(mount.real_path, Place{*mount.link_volume});
    unmatched.erase(*mount.link_volume);
  }
  for (const std::string& volume : unmatched) {
    const auto record = view.resources().volumes().find(volume);
    if (const auto root = compose::RootOfVolume(app_, volume)) {
      roots_.emplace(root->path, root->place);
    } else if (record != view.resources().volumes().end() &&
               record->second.kind == model::DataKind::kProjectDirectory &&
               record->second.owner.app().str() == app_) {
      without_root_.insert(volume);
    }
  }
}

std::optional<VolumeChoice::Place> VolumeChoice::PlaceOf(const compose::Mount& mount) const {
  if (!IsData(mount)) return std::nullopt;
  if (auto existing = ExistingPlaceOf(mount)) return existing;
  Place place = mount.places.front();
  for (const Place& outer : mount.places) {
    const auto is_outer = [&](const compose::Mount& other) {
      return other.places.front().volume == outer.volume && IsData(other);
    };
    if (absl::c_any_of(mounts_, is_outer)) place = outer;
  }
  return place;
}

std::optional<VolumeChoice::Place> VolumeChoice::ExistingPlaceOf(
    const compose::Mount& mount) const {
  if (mount.link_volume && existing_.contains(*mount.link_volume)) return Place{*mount.link_volume};
  for (const Place& place : mount.places) {
    if (existing_.contains(place.volume)) return place;
    if (const auto link = link_volumes_.find(place.volume); link != link_volumes_.end())
      return Place{link->second, place.subpath, place.is_file};
  }
  return std::nullopt;
}

std::map<std::string, VolumeChoice::Place> VolumeChoice::InnerVolumesOf(
    const compose::Mount& mount) const {
  std::map<std::string, Place> inner;
  for (const auto& [path, place] : roots_) {
    if (const auto rest = compose::PathBelow(mount.real_path, path)) inner[*rest] = place;
  }
  return inner;
}

std::optional<std::string> VolumeChoice::UnknownVolumeBelow(const compose::Mount& mount) const {
  for (const std::string& volume : without_root_) {
    if (compose::MayLieBelow(app_, volume, mount.real_path)) return volume;
  }
  return std::nullopt;
}

bool VolumeChoice::HasOtherWriter(const Place& place) const {
  return absl::c_any_of(other_writers_, [&place](const Place& writer) {
    return writer.volume == place.volume && (content::Contains(writer.subpath, place.subpath) ||
                                             content::Contains(place.subpath, writer.subpath));
  });
}

bool VolumeChoice::IsData(const compose::Mount& mount) const {
  const auto writes_to_it = [&mount](const compose::Mount& writer) {
    return writer.is_writable && (MountContains(writer, mount) || MountContains(mount, writer));
  };
  if (mount.type == "data" || absl::c_any_of(mounts_, writes_to_it)) return true;
  // The copy of an empty directory would hide what containers have written earlier.
  const auto holds_its_files = [&](const Place& place) {
    return mount.is_empty || HasOtherWriter(place);
  };
  const std::optional<Place> existing = ExistingPlaceOf(mount);
  return (existing && holds_its_files(*existing)) ||
         absl::c_any_of(InnerVolumesOf(mount),
                        [&](const auto& inner) { return holds_its_files(inner.second); });
}

}  // namespace keelson::control
