// Turns the flags of `run` into a request, and starts what the job depends on.
#pragma once

#include <string>
#include <vector>

#include "cluster/control/apps/jobs.h"
#include "kvctl/apps/session.h"

namespace keelson::kvctl {

// Under Docker Compose's rules, the job is made from the compose file, and its dependencies are
// deployed first. kvctl's own `run` does that only if the release lacks the service, or if a flag
// needs the file; otherwise it uses the release.
absl::StatusOr<control::JobRequest> PrepareJobRequest(const Session& session,
                                                      const std::string& service,
                                                      std::vector<std::string> command);

}  // namespace keelson::kvctl
