// Lists, finds and removes the volumes of applications.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/control/context.h"
#include "cluster/model/cluster_view.h"

namespace keelson::control {

// A model::Volume with the agent of its host. Several hosts may have a volume of the same name.
struct VolumeCopy {
  std::string name = {};
  api::HostAddress host = {};
  bool host_is_lost = false;
  std::set<ServiceId> users = {};  // the services that mount it on that host
};

// The result is sorted by name and host.
Future<std::vector<VolumeCopy>> ListVolumes(const Context& context);

// NotFound if no host has the volume; FailedPrecondition if several do and `host` is not given.
Future<VolumeCopy> FindVolume(const Context& context, std::string name,
                              std::optional<std::string> host);

struct RemoveVolumesResult {
  std::optional<VolumeCopy> in_use = {};  // if set, no volume was removed
};

// Removes the volumes with their data, unless a service uses one of them. Fails as FindVolume and
// RemoveVolumeCopies do.
Future<RemoveVolumesResult> RemoveVolumes(const Context& context, std::vector<std::string> names,
                                          std::optional<std::string> host);

// Returns the volumes that the application `app` has created: its named volumes except external
// ones, its data directories, and its anonymous volumes.
std::vector<VolumeCopy> VolumesOwnedBy(const model::ClusterView& view, const AppId& app,
                                       const model::ApplicationSpec& spec);

// Tries every copy, reports VolumeRemoval for each, and returns the last failure.
Future<Done> RemoveVolumeCopies(const Context& context, std::vector<VolumeCopy> copies);

}  // namespace keelson::control
