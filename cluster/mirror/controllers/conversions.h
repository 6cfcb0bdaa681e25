// Finds the volumes that have another number of copies than their application asks for. A Move
// within their host converts them.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/mirror/controllers/controller.h"
#include "cluster/model/move.h"

namespace keelson::mirror {

// The parameter of such a move that names the mirror which the volumes enter or leave.
inline constexpr char kMirrorParameter[] = "mirror";

// The error of a move into a mirror that its host has closed because it was empty. The leader may
// hear of that too late. The move has stopped nothing, and is repeated with a new mirror.
inline constexpr char kClosedMirrorError[] = "the empty mirror has been closed";

struct Conversion {
  model::AppId app = {};
  std::string host = {};
  bool into_mirror = false;
  std::set<std::string> volumes = {};
  bool must_wait = false;  // for the application's release, or for a move of these volumes
  // Why it does not proceed. A conversion that has failed waits for the next `kvctl up`.
  std::optional<std::string> error = {};
};
std::vector<Conversion> PendingConversions(const model::ClusterView& view);

// The moves that can begin now, by their ids.
std::map<std::string, model::Move> DecideConversions(const Situation& situation);

// Whether the volume is in a mirror if its application has two copies. `record` may be null.
bool GetsSecondCopy(const model::DataMount& mount, const model::VolumeSpecs& volumes,
                    const model::Volume* record);

}  // namespace keelson::mirror
