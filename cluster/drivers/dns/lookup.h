// Queries of the public DNS, by glibc's resolver. Every function blocks. Any thread.
#pragma once

#include <string>

#include "absl/time/time.h"

namespace keelson::dns {

// The end of the chain of CNAME records that begins at `name`, or else `name`.
std::string FollowAliases(std::string name);

// Waits until every authoritative server that responds has the TXT record, and one has responded.
// It gives up silently: the CA may well see a record that this host cannot.
void AwaitText(const std::string& name, const std::string& text, absl::Duration timeout);

}  // namespace keelson::dns
