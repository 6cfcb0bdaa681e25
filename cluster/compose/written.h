// A project as one compose file that says the same.
#pragma once

#include <string>

#include "cluster/compose/project.h"

namespace keelson::compose {

// The model for a file that is read in `directory`: paths begin there, dollar signs are doubled.
// With an empty `directory`, paths are absolute.
JsonValue AsFile(const Project& project, const std::string& directory);

}  // namespace keelson::compose
