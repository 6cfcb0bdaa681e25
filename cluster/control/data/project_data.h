// Decides which paths beside the compose file are data, and which volume holds each of them.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/compose/pack.h"
#include "cluster/control/context.h"
#include "cluster/control/data/data_seam.h"
#include "cluster/model/cluster_view.h"

namespace keelson::control {

// A mount of the project that is data.
struct DataPath {
  compose::Mount mount = {};
  std::string volume = {};
  std::shared_ptr<const content::Manifest> files = {};  // Null if there is nothing to deliver.
  std::optional<std::string> outer_target = {};  // Set for a nested mount; see nested_volumes.h.
};

struct DataOptions {
  bool keeps_other_services = false;  // Services that the package lacks stay in the application.
  std::vector<std::string> new_volumes = {};
  std::vector<api::ComposeMount> compose_mounts = {};  // of the containers that are taken over
  std::set<std::string> only_services = {};  // If not empty, the files of others are not read.
};

// Turns the mounts that are data into mounts of type kData. A path is data if a service can write
// to it, to a path above it or to one below it, or if it is too large for the store. Also
// calls SeparateAnonymousVolumes.
void ChooseDataVolumes(const model::ClusterView& view, compose::Package* package);

// The same, but also reads the files, sets each mount's manifest, and adds the nested mounts. Fails
// as CheckNewMounts does. Reports DataNotice and TransferProgress.
// REQUIRES: `view` and `package` outlive the future.
Future<std::vector<DataPath>> ResolveProjectData(const Context& context,
                                                 const model::ClusterView& view,
                                                 DataOptions options, compose::Package* package);

// Returns the mount of `service` at `target`, or null.
const model::MountSpec* FindMount(const model::ApplicationSpec& application,
                                  const std::string& service, const std::string& target);
// Replaces the mount of `service` that has the same target. REQUIRES: there is one.
void ReplaceMount(const std::string& service, model::MountSpec mount,
                  model::ApplicationSpec* application);

// Returns the record of a volume that has a valid copy, even if that copy is missing.
std::optional<model::Volume> ValidRecordOf(const model::ClusterView& view, const std::string& name);

// Whether all live hosts have an agent that knows the fields which release 8a4b631 lacks.
bool AllAgentsAreCurrent(const model::ClusterView& view);

}  // namespace keelson::control
