// Chooses the volume of each path beside the compose file.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/compose/pack.h"
#include "cluster/model/cluster_view.h"

namespace keelson::control {

// The innermost volume that exists already comes first, so that no change of the compose file
// leaves data behind. A new volume begins at the outermost mount.
class VolumeChoice {
 public:
  using Place = compose::Mount::Place;

  // With `keeps_other_services`, the deployed services that the package lacks stay. The package's
  // mounts outlive this object.
  VolumeChoice(const model::ClusterView& view, const compose::Package& package,
               bool keeps_other_services);

  // Returns nothing for a mount that is shipped as a read-only copy.
  std::optional<Place> PlaceOf(const compose::Mount& mount) const;
  std::optional<Place> ExistingPlaceOf(const compose::Mount& mount) const;

  // Returns the volumes that began below the mount, by their paths relative to it.
  std::map<std::string, Place> InnerVolumesOf(const compose::Mount& mount) const;
  // Returns a volume that may have begun below the mount, but whose path is not known.
  std::optional<std::string> UnknownVolumeBelow(const compose::Mount& mount) const;

 private:
  void FindRoots(const model::ClusterView& view);
  bool IsData(const compose::Mount& mount) const;
  bool HasOtherWriter(const Place& place) const;

  const std::string app_;
  const std::vector<compose::Mount>& mounts_;
  std::set<std::string> existing_;
  // For the volume of a link's target, the one that release 8a4b631 has named after the link.
  std::map<std::string, std::string> link_volumes_;
  std::map<std::string, Place> roots_;  // the existing volumes, by the path at which they begin
  std::set<std::string> without_root_;
  std::vector<Place> other_writers_;
};

}  // namespace keelson::control
