// Runs a command whose line has been read.
#pragma once

#include <string>

#include "kvctl/cli/command.h"

namespace keelson::kvctl {

// Reports a mistake in the command line. `help` has the words that print the matching help.
ExitCode UsageError(const Environment& environment, const std::string& what,
                    const std::string& help);

// Creates the client and the writer that `flags` describe, and calls the command's function.
ExitCode RunCommand(const Command& command, const ParsedFlags& flags,
                    const Environment& environment);

}  // namespace keelson::kvctl
