// Keeps a command from reaching another cluster than its user has meant.
#pragma once

#include <string>
#include <vector>

#include "kvctl/cli/command.h"

namespace keelson::kvctl {

// InvalidArgument if a --profile of services, or an argument of a container's program, may have
// been meant to name a cluster. `words` are the command line as it was typed.
absl::Status CheckClusterChoice(const Command& command, const ParsedFlags& flags,
                                const std::vector<std::string>& words,
                                const Environment& environment);

// The error for a `--profile name` that has two meanings.
absl::Status AmbiguousProfileError(const std::string& name);

// Names the cluster on stderr, if the user has several and the command may change it.
void AnnounceCluster(const Command& command, const ParsedFlags& flags,
                     const std::vector<std::string>& endpoints, const Environment& environment);

}  // namespace keelson::kvctl
