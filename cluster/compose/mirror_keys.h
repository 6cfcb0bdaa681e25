// The keys x-copies and x-size (docs/data/copies.md).
#pragma once

#include <string>
#include <vector>

#include "cluster/compose/pack.h"

namespace keelson::compose {

// Sets the package's `copies` and `mirror_bytes`, and removes the sizes from the application's
// `document`, so that a new size changes no container. Returns the mistakes, a line each.
std::vector<std::string> PackCopies(const Project& project, JsonValue* document, Package* package);

}  // namespace keelson::compose
