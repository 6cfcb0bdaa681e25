// The flag --at TIME, which get, diff and export share.
#pragma once

#include <cstdint>
#include <string>
#include <variant>

#include "kvctl/cli/command.h"

namespace keelson::kvctl {

// A revision, or the exit code of a failure that has been reported.
using RevisionOrExit = std::variant<int64_t, ExitCode>;

FlagSpec AtFlag();

// Returns the revision that was current at `text`, the value of --at.
RevisionOrExit RevisionAtTime(Invocation& invocation, const std::string& text,
                              bool serializable = false);

// Returns the revision of --at or of --rev; 0 if neither is given.
RevisionOrExit ChosenRevision(Invocation& invocation, bool serializable = false);

}  // namespace keelson::kvctl
