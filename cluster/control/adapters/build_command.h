// Translates the `build` section of a service into a `docker build` command.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/control/seams.h"

namespace keelson::control {

// `docker build` is Buildx from Docker 23 on, if that plugin is installed.
enum class DockerBuilder { kBuildx, kBuiltIn };

struct BuildCommand {
  std::vector<std::string> words = {};
  std::vector<std::string> variables = {};  // "NAME=value"; these carry secrets
  std::vector<std::string> warnings = {};   // one sentence for each key that is left out
};

// Whether the command for `spec` depends on the builder.
bool UsesBuildxKeys(const compose::BuildSpec& spec);

// FailedPrecondition if `builder` lacks a feature that changes the content of the image.
absl::StatusOr<BuildCommand> MakeBuildCommand(const compose::Build& build,
                                              const BuildOptions& options, DockerBuilder builder);

}  // namespace keelson::control
