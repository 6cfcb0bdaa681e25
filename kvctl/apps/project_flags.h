// Reads the flags that select a compose project, and loads that project.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/compose/load.h"
#include "cluster/compose/pack.h"
#include "cluster/model/ids.h"
#include "kvctl/cli/command.h"

namespace keelson::kvctl {

// Returns -f, -p, --profile, --env-file and --project-directory, followed by `own`.
std::vector<FlagSpec> WithProjectFlags(std::vector<FlagSpec> own);

// Returns --index, which selects one replica of a service.
FlagSpec IndexFlag();
std::optional<int64_t> SlotOfIndex(const ParsedFlags& flags);

// Returns the variables of the environment and of the project's .env. Reads no compose file.
compose::Variables ProjectVariables(const Invocation& invocation);

compose::Options LoadOptionsOf(const ParsedFlags& flags, const Environment& environment);

// Loads the project. `services` are enabled whatever their profiles are.
absl::StatusOr<compose::Project> LoadProject(const Invocation& invocation,
                                             std::vector<std::string> services = {});
absl::StatusOr<compose::Project> LoadProject(const ParsedFlags& flags,
                                             const Environment& environment,
                                             std::vector<std::string> services);

// Whether a flag names a project or an application.
bool SelectsProject(const ParsedFlags& flags);

// Prints the loader's notices on stderr, one on each line.
void PrintNotices(const Invocation& invocation, const compose::Project& project);

// Packs the project for a deployment, and prints its notices.
absl::StatusOr<compose::Package> PackProject(const Invocation& invocation,
                                             const compose::Project& project);

// Loads and packs the project for the services in the arguments, and prints its notices.
absl::StatusOr<compose::Package> LoadPackage(const Invocation& invocation);

// Returns the application that -p names, or else the one of the compose file or of
// COMPOSE_PROJECT_NAME.
absl::StatusOr<model::AppId> ProjectName(const Invocation& invocation);

// Returns where a command says what it has done. Docker Compose keeps stdout for requested data.
inline std::ostream& ResultStream(const Invocation& invocation) {
  return invocation.is_compose() ? invocation.err() : invocation.out();
}

// Reports `error` as a mistake in the command line or in its input.
inline ExitCode Misused(const Invocation& invocation, const absl::Status& error) {
  return invocation.Misused(std::string(error.message()));
}

}  // namespace keelson::kvctl
