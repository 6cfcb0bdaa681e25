// Lends this process's terminal, or its input and outputs, to a program on a host.
#pragma once

#include <vector>

#include "absl/status/statusor.h"
#include "cluster/api/host_client.h"
#include "kvctl/cli/command.h"

namespace keelson::kvctl {

// --no-tty, --user, --workdir and --env, for commands that run a program in a container.
std::vector<FlagSpec> ProgramFlags();

// Until the program has ended: its exit code. A thread may wait for input afterwards, for ever: the
// process has to end by EndProcess. `terminal`: the program has one.
absl::StatusOr<int> Converse(const Invocation& invocation, api::RemoteProgram& program,
                             bool terminal);

[[noreturn]] void EndProcess(const Invocation& invocation, const absl::StatusOr<int>& code);

}  // namespace keelson::kvctl
