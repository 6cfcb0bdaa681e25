// The providers that a program reaches.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "cluster/drivers/dns/zone.h"

namespace keelson::dns {

// `secret` is the TSIG key in base64.
std::unique_ptr<Zone> Rfc2136Zone(std::string name, model::DnsZone record, std::string secret);

// docs/network/dns.md describes the variables that the command gets.
std::unique_ptr<Zone> CommandZone(std::string name, std::string command, std::string secret);

// Runs an admin's shell command for at most 30 s, with `secret` on its standard input. The
// variables have the form NAME=VALUE. Blocks.
absl::Status RunUsersCommand(const std::string& command, std::vector<std::string> variables,
                             const std::string& secret);

}  // namespace keelson::dns
