// A project as one compose file that says the same.
#pragma once

#include <string>

#include "cluster/compose/project.h"

namespace keelson::compose {

// Returns the model with paths that begin in `directory`. If that is empty, they are absolute.
JsonValue WithPathsFrom(const Project& project, const std::string& directory);

// The same for a file that is read in `directory`, so dollar signs are doubled.
JsonValue AsFile(const Project& project, const std::string& directory);

}  // namespace keelson::compose
