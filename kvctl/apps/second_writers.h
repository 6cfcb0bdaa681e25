// Warns before a service or a job writes to a volume beside another application.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "cluster/control/access/sharing.h"
#include "kvctl/apps/session.h"

namespace keelson::kvctl {

// Returns none if the cluster cannot be read, which the change itself is going to report.
std::vector<control::SecondWriter> FindSecondWriters(const Session& session,
                                                     const model::ApplicationSpec& application,
                                                     const std::set<std::string>& services);

void WarnOfSecondWriters(const Invocation& invocation,
                         const std::vector<control::SecondWriter>& writers);

}  // namespace keelson::kvctl
