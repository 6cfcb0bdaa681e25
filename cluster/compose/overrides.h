// Changes a service of a loaded project as the flags of `run` do.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "cluster/compose/project.h"

namespace keelson::compose {

// `text` is "[SOURCE:]TARGET[:OPTIONS]", and replaces a mount with the same target. A relative path
// begins at `current_directory`. REQUIRES: the project has the service.
absl::Status AddMount(const std::string& service, const std::string& text,
                      const std::string& current_directory, Project* project);

// Replaces the service's ports. Each text has the short form of `ports`. REQUIRES: as above.
absl::Status SetPorts(const std::string& service, const std::vector<std::string>& texts,
                      Project* project);

}  // namespace keelson::compose
