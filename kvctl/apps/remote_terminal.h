// Connects this process's terminal, or its standard streams, to a program in a container.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/api/host_client.h"
#include "kvctl/cli/command.h"

namespace keelson::kvctl {

// Returns --workdir. Its -w takes precedence over the global flag of that name.
FlagSpec WorkdirFlag();

// These read the flags and arguments of `exec` and `run`.
absl::StatusOr<std::vector<std::string>> ProgramWords(Invocation& invocation);
bool WantsTerminal(const Invocation& invocation);
// As in Docker Compose, "-e NAME" passes on the variable of this machine or of the project's .env.
std::vector<std::string> ProgramVariables(const Invocation& invocation);

// Passes input and output until the program ends, and returns its exit code. A thread may remain
// blocked on the input, so the caller must end the process with EndProcess.
absl::StatusOr<int> AttachStreams(const Invocation& invocation, api::RemoteProgram& program,
                                  bool terminal);

// Exits at once with `code`, or reports its error and exits with the code for that.
[[noreturn]] void EndProcess(const Invocation& invocation, const absl::StatusOr<int>& code);

}  // namespace keelson::kvctl
