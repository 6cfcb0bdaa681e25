// Turns the flags of `up`, `create` and `scale` into a request.
#pragma once

#include <string>
#include <vector>

#include "cluster/control/deploy/deploy.h"
#include "kvctl/apps/session.h"

namespace keelson::kvctl {

struct UpRequest {
  compose::Project project = {};
  control::DeployRequest deploy = {};
};

// `services` and `scales` are the words that name them. A mistake in them, in the flags or in the
// project is InvalidArgument. Prints the notices of the project.
absl::StatusOr<UpRequest> UpRequestOf(const Session& session,
                                      const std::vector<std::string>& services,
                                      const std::vector<std::string>& scales);

// Reads --build, --no-build and --pull, as far as the command has them.
absl::StatusOr<control::ImageOptions> ImageOptionsOf(const ParsedFlags& flags);

// Whether `up` follows the logs until the containers exit.
bool RunsInForeground(const Invocation& invocation);

// InvalidArgument for flags of `up` that exclude each other, or that would have no effect.
absl::Status CheckUpFlags(const Invocation& invocation);

}  // namespace keelson::kvctl
