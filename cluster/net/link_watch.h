// Tells when one of our network devices is made, changed or removed.
#pragma once

#include <string_view>

#include "absl/status/statusor.h"
#include "base/owned_fd.h"
#include "cluster/net/interfaces.h"

namespace keelson::net {

// A socket that becomes readable whenever a device of this host changes.
absl::StatusOr<OwnedFd> OpenLinkWatch();

// Reads all that waits in the socket, without blocking. True if one of it is about `interfaces`, or
// if the kernel had to drop something.
bool OurLinksChanged(int socket, const Interfaces& interfaces);

}  // namespace keelson::net
