// Finds the clients of the v2 API and of ZooKeeper that a switch would leave without their data.
#pragma once

#include "client/keelson/options.h"
#include "kvctl/follow/side.h"

namespace keelson::kvctl {

// Only pages of HTTP show these protocols. REQUIRES: both sides are identified.
absl::Status CheckTargetHasAllProtocols(const follow::Side& source,
                                        const client::TlsOptions& source_tls,
                                        const follow::Side& target,
                                        const client::TlsOptions& target_tls);

}  // namespace keelson::kvctl
