// The keys x-schedule (docs/applications/jobs.md), x-ports and x-canary (docs/network/https.md) of
// services.
#pragma once

#include <string>
#include <vector>

#include "cluster/compose/pack.h"

namespace keelson::compose {

// Replaces them in the application `document` by their stored form. Returns what is wrong.
std::vector<std::string> PackEdgeKeys(const Project& project, JsonValue* document,
                                      Package* package);

}  // namespace keelson::compose
