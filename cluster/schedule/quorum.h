// Recognizes the members of a replicated database, which must not share a host.
#pragma once

#include <map>
#include <set>
#include <string>

#include "cluster/model/application.h"

namespace keelson::schedule {

// Returns the other members of each member. Members are three or more services with one replica
// and the same image, each of which writes to a volume of its own at the same path.
std::map<std::string, std::set<std::string>> QuorumPeersIn(
    const model::ApplicationSpec& application);

}  // namespace keelson::schedule
