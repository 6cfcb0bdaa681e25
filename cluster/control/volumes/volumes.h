// Lists, finds and removes the volumes of applications.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/control/context.h"
#include "cluster/model/inventory.h"

namespace keelson::control {

// Several hosts may have a volume of the same name.
struct VolumeCopy : model::VolumeCopy {
  std::optional<api::HostAddress> agent = {};  // absent if the host has left the cluster
  bool host_is_lost = false;
  bool incoming = false;         // A move is still filling it.
  absl::Status changeable = {};  // Why a user may not write to it or remove it now.
};

// The result is sorted by name and host.
Future<std::vector<VolumeCopy>> ListVolumes(const Context& context);

// NotFound if no host has the volume; FailedPrecondition if several do and `host` is not given.
Future<VolumeCopy> FindVolume(const Context& context, std::string name,
                              std::optional<std::string> host);

struct RemoveVolumesResult {
  std::optional<VolumeCopy> in_use = {};  // if set, no volume was removed
};

// Makes the copy on `host` the valid one. Containers on the former one are replaced, and their data
// stays as an outdated copy. NotFound if the volume has no record, or if the host lacks it.
Future<Done> UseVolumeCopy(const Context& context, std::string name, std::string host);

// Says what a user must do before a copy that a container mounts can be removed.
absl::Status VolumeInUseError(const VolumeCopy& copy);

// Removes the volumes with their data, but only forgets a host path. Does nothing if a service uses
// one of them. Fails as FindVolume and RemoveVolumeCopies do.
Future<RemoveVolumesResult> RemoveVolumes(const Context& context, std::vector<std::string> names,
                                          std::optional<std::string> host,
                                          Disposal disposal = Disposal::kTrash);

// Returns what `docker compose down --volumes` would remove: the named volumes of `spec` except
// external ones, and the anonymous volumes of `app`.
std::vector<VolumeCopy> VolumesOwnedBy(const model::ClusterView& view, const AppId& app,
                                       const model::ApplicationSpec& spec);

// Tries every copy, reports VolumeRemoval for each, and returns the last failure.
Future<Done> RemoveVolumeCopies(const Context& context, std::vector<VolumeCopy> copies,
                                Disposal disposal = Disposal::kTrash);

}  // namespace keelson::control
