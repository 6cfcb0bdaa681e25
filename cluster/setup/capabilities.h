// Decides whether a machine can run Keelson, from the reports of machine/tools.sh.
#pragma once

#include <string>

#include "cluster/setup/checks.h"

namespace keelson::setup {

// `report` is the output of the step `capabilities`.
void CheckCapabilities(const Machine& machine, const std::string& report, Findings* findings);

// Names the optional tools that the machine lacks, each with the feature that needs it.
absl::Status WarnOfMissingTools(const Machine& machine, const Progress& progress);

}  // namespace keelson::setup
