// Gives a host or an admin access to the repositories of a target.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "client/keelson/kv.h"
#include "cluster/drivers/restic/access.h"

namespace keelson::targets {

// These functions block on the store and on the file system, so call them on a worker thread.
// NotFound means that there is no such target. FailedPrecondition means that the target is a
// directory which this machine does not share with the others, for example an unmounted one.

// TARGET/apps/APP, which holds the backups of one application.
absl::StatusOr<restic::Access> OpenApplicationRepository(const client::Kv& kv,
                                                         const std::string& target,
                                                         const std::string& app);

// TARGET/cluster, which holds the store and the releases. For managers and admins.
absl::StatusOr<restic::Access> OpenClusterRepository(const client::Kv& kv,
                                                     const std::string& target);

absl::Status NoSuchTarget(const std::string& target);

}  // namespace keelson::targets
