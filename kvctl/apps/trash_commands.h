// volume ls --deleted, volume undelete and --purge.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/control/volumes/trash.h"
#include "kvctl/apps/session.h"

namespace keelson::kvctl {

FlagSpec PurgeFlag();
control::Disposal DisposalOf(const Invocation& invocation);

ExitCode ListDeletedVolumes(const Session& session);
ExitCode UndeleteVolumes(const Session& session, const std::optional<std::string>& host);

// After --purge, names the entries that the trash still has of `app` or, without one, of the
// volumes in the arguments.
void NoteUnpurgedEntries(const Session& session, const std::optional<std::string>& app);

// The arguments of `volume rm`. With --purge, one that names no volume means the trash.
struct RemovalTargets {
  std::vector<std::string> volumes = {};
  std::vector<control::TrashedCopy> deleted = {};
};
absl::StatusOr<RemovalTargets> FindRemovalTargets(const Session& session,
                                                  const std::optional<std::string>& host);

}  // namespace keelson::kvctl
