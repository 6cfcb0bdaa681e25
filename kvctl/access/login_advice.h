// What kvctl can find out about a login by itself.
#pragma once

#include <optional>
#include <string>

#include "kvctl/cli/command.h"

namespace keelson::kvctl {

// Returns NAME for a token with the role user:NAME. Only the members verify the token.
std::optional<std::string> UserOfToken(const std::string& token);

// Warns if the profile depends on one member although the cluster has more.
void WarnOfSingleEndpoint(const Invocation& invocation, const client::TlsOptions& tls);

// Replaces the members in the user's profile that have left the store by the present ones. A
// profile stays as it is if it names only present members, or none by its own client URL.
void RefreshProfile(const ParsedFlags& flags, const Environment& environment);

}  // namespace keelson::kvctl
