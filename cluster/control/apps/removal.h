// Removes an application: RemoveApplication, WaitForRemoval and, if requested, RemoveVolumesOf.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/control/volumes/volumes.h"

namespace keelson::control {

enum class VolumePolicy { kKeep, kRemove };

struct Removal {
  // The volumes to remove once the containers are gone.
  struct Volumes {
    model::ApplicationSpec spec = {};  // the last desired release
    // Found while the containers still ran; the hosts may not have reported these volumes yet.
    std::vector<VolumeCopy> known = {};
  };
  AppId app = {};
  bool was_known = false;               // the store or a host had something of the application
  std::optional<Volumes> volumes = {};  // absent with kKeep, or if the application was not deployed
};

// Deletes the desired state, after which the scheduler removes the containers. Also removes the
// orphaned containers of an application that a restored store does not know. An unknown application
// is no error.
Future<Removal> RemoveApplication(const Context& context, AppId app, VolumePolicy policy);

// Waits until no live host has a container of `app`. Reports TaskChanged and ServiceWaiting.
// Future::Cancel ends the wait with Cancelled; the removal continues. Aborted if another user
// deploys the application again. Otherwise fails as ClusterWatch::WaitFor does.
Future<Done> WaitForRemoval(const Context& context, AppId app);

// What happens to a named volume that only the release has, such as that of a disabled profile.
enum class UnlistedVolumes { kRemove, kKeep };

// Adds the named volumes of a compose file to the removal, even if the application is not deployed
// any more. A volume stays if the file or the release calls it external.
void UseVolumesOfFile(const model::VolumeSpecs& file, UnlistedVolumes unlisted, Removal* removal);

struct RemovedVolumes {
  size_t count = 0;
  std::set<std::string> unlisted = {};  // the application's named volumes that the removal lacks
};

// Reports and fails as RemoveVolumeCopies does. REQUIRES: `removal.volumes` is set.
Future<RemovedVolumes> RemoveVolumesOf(const Context& context, Removal removal,
                                       Disposal disposal = Disposal::kTrash);

}  // namespace keelson::control
