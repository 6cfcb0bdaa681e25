// What the commands for DNS zones, entry addresses and account bindings share.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "kvctl/cli/command.h"

namespace keelson::kvctl {

absl::Status CheckFinalizedForDns(const Invocation& invocation);

// From the terminal or the standard input. `what` is the prompt.
absl::StatusOr<std::string> ReadProviderSecret(Invocation& invocation, const std::string& what);
// A command needs no secret, so it reads one only with SecretStdinFlag.
absl::StatusOr<std::string> ReadCommandSecret(Invocation& invocation);
FlagSpec SecretStdinFlag();

std::string DomainArgument(const Invocation& invocation);

// InvalidArgument counts as a wrong use of the command.
ExitCode ShowDnsOutcome(Invocation& invocation, const absl::Status& status,
                        const std::string& message);

}  // namespace keelson::kvctl
