// The flags that say which compose files a command is about: the same for all that have a project.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/compose/load.h"
#include "kvctl/cli/command.h"

namespace keelson::kvctl {

// -f, -p, --profile, --env-file and --project-directory, and behind them those of the command.
std::vector<FlagSpec> WithProjectFlags(std::vector<FlagSpec> own);

// What they say, with the process's environment and directory.
compose::Options ProjectOptions(const Invocation& invocation);

// The project. `services` were asked for by name, and run whatever their profiles.
absl::StatusOr<compose::Project> LoadProject(const Invocation& invocation,
                                             std::vector<std::string> services = {});

// Tells on stderr what its user has to know, a line each.
void PrintNotices(const Invocation& invocation, const compose::Project& project);

}  // namespace keelson::kvctl
