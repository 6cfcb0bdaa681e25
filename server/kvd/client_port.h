// What the flags and the log mean for the client port.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/logger.h"
#include "server/kvd/flags.h"
#include "server/rpc/options.h"

namespace keelson::server {

// The value of --client-threads, or its default on this machine.
size_t ClientThreadsOf(const KvdFlags& flags);

// `logger` outlives the front end.
FrontEndOptions ClientPortOptions(const KvdFlags& flags, const Logger& logger);

// Where clients are served, and how they may speak there: an address that is given both as http://
// and as https:// takes either.
struct ClientAddress {
  std::string flag;
  std::string endpoint;  // as of FrontEnd::Listen
  bool plain = false;
  bool tls = false;
};
absl::StatusOr<std::vector<ClientAddress>> ClientAddressesOf(const KvdFlags& flags);

}  // namespace keelson::server
