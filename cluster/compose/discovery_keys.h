// Reads the keys that refer to the registry or to other services: `x-service`, `x-external-links`,
// `x-link-variables`, `x-placement`, `x-create-only`, and `x-template` of a config.
#pragma once

#include <string>
#include <vector>

#include "cluster/compose/files.h"
#include "cluster/compose/project.h"

namespace keelson::compose {

// Replaces them by their stored forms in the application's `document`. Returns the mistakes.
std::vector<std::string> PackDiscoveryKeys(const Project& project, Files& files,
                                           JsonValue* document);

}  // namespace keelson::compose
