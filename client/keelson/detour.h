// Sends a process's connections to a cluster through Unix sockets, such as those of `ssh -L`.
// TLS still runs from end to end. Like a proxy variable, the setting applies to the whole process,
// because members and hosts are also called at addresses that only the cluster knows. Any thread.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "client/keelson/options.h"

namespace keelson::client {

// Returns the path of a Unix socket that leads to "host:port".
using Detour = std::function<std::string(const std::string& address)>;

// Applies to the addresses that a client has not called yet. An empty function ends the detour.
void SetDetour(Detour detour);
bool HasDetour();

// Makes the connections to those of `endpoints` direct that are not among `own`, until the next
// SetDetour. Both lists are as in ClientOptions.
void ExemptFromDetour(const std::vector<std::string>& endpoints,
                      const std::vector<std::string>& own);

// Returns the socket for the address, or nothing if the connection is direct. A connection takes
// the detour only if its TLS does not depend on the address, as with TlsOfIdentity and JoinCluster.
// REQUIRES: the connection uses TLS.
std::optional<std::string> DetourTo(const std::string& address, const TlsOptions& tls);

}  // namespace keelson::client
