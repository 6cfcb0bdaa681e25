// The form in which release 8a4b631 ships the paths beside a compose file: through the store, with
// root as their owner. Unchanged services keep it, and older agents know no other.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/compose/pack.h"
#include "cluster/content/manifest.h"
#include "cluster/control/context.h"

namespace keelson::control {

// Returns MountSpec::tree for a directory. An older agent refuses a tree that the store lacks, so
// it never starts a container on an empty directory.
std::string ReleasedTreeOf(const content::Manifest& files);

// Returns the files that the store needs for that tree, or nothing if they exceed its limits.
std::optional<std::vector<compose::ShippedFile>> ReleasedFilesOf(const content::Manifest& files,
                                                                 const std::string& directory);

// Returns the files that an agent has written for `tree`, or nothing if the store has lost it.
Future<std::optional<content::Manifest>> ReadReleasedTree(const Context& context, std::string tree);

// These functions turn the mounts of a service into their released form; see pending_fixes.h.
void UndoDataContent(model::MountSpec* mount);
void UndoDataContent(model::ServiceSpec* spec);
void UndoFileOwners(model::ServiceSpec* spec);
void UndoRelabelling(model::ServiceSpec* spec);

}  // namespace keelson::control
