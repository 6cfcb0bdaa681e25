// The forms in which `config` prints a project.
#pragma once

#include <string>

#include "cluster/compose/project.h"
#include "kvctl/cli/command.h"

namespace keelson::kvctl {

// Returns the whole project as YAML or JSON. `kvctl compose` has the layout of Docker Compose.
std::string ProjectText(const Invocation& invocation, const compose::Project& project);

// Returns the variables that the files use. REQUIRES: `project` is loaded without interpolation.
std::string VariablesText(const Invocation& invocation, const compose::Project& project);

}  // namespace keelson::kvctl
