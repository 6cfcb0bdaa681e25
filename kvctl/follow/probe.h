// Finds out whether clients can still reach a source. A fenced etcd serves reads and renews leases,
// so a client that stays there would believe that it holds its lock.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "kvctl/follow/side.h"

namespace keelson::kvctl::follow {

// Returns the endpoints that clients may use. `given` are the user's, each of which must lead to
// the source now. Without any, they are the source's own endpoints and the advertised ones.
absl::StatusOr<std::vector<std::string>> FindClientEndpoints(Side& source,
                                                             const std::vector<std::string>& given);

// Returns DataLoss if the source responds, and its fence for the target has been removed.
absl::Status CheckFenceHolds(Side& source, uint64_t target_id, int64_t final_revision);

// Returns Unavailable while the source responds at one of `client_endpoints`, and DataLoss if it
// responds anywhere with a revision above `final_revision`.
absl::Status CheckCutOff(Side& source, const std::vector<std::string>& client_endpoints,
                         int64_t final_revision);

}  // namespace keelson::kvctl::follow
