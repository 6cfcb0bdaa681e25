// Lets kvctl's own commands accept what users of Docker Compose type, wherever that has no other
// meaning in kvctl.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "kvctl/cli/command.h"

namespace keelson::kvctl {

// `words` are a command line without its command, which stood at `position`. Gives the flags before
// that position their long names, since a command may use the short ones for something else.
void SpellOutLeadingFlags(size_t position, std::vector<std::string>* words);

// Renames the flags whose values show that they have Compose's meaning: `run -p 9:80`, and a
// --profile before the command that names a profile of the project and none of a cluster.
// InvalidArgument if a profile fits both meanings.
absl::Status ReadAmbiguousFlags(const Command& command, const Environment& environment,
                                std::vector<std::string>* words);

// Returns Compose's verb of the same name, for a command line that `command` itself refuses.
std::optional<Command> SecondMeaningOf(const Command& command);

// Returns the flags that COMPOSE_ANSI and COMPOSE_PROGRESS stand for. The loader reads the others.
std::vector<std::string> FlagsOfComposeVariables(const Environment& environment);

}  // namespace keelson::kvctl
