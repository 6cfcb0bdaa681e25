// What the members must hold when a run with a standby has come to rest.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "google/protobuf/message_lite.h"
#include "kvctl/follow/forced_switch.h"
#include "tests/sim/standby/site.h"

namespace keelson::sim {

// Runs events until the member has responded, for at most two seconds.
absl::StatusOr<std::string> CallAndWait(World& world, SimMember& member, const std::string& method,
                                        const google::protobuf::MessageLite& request);

// Whether all members run, and are at this revision.
bool AreAllAt(const Site& site, int64_t revision);

// Each member has the keys of the truth. REQUIRES: AreAllAt the newest revision.
void CheckKeys(const Site& site);

// Nothing of the former primary stays valid, and only the keys of leases are gone.
// REQUIRES: AreAllAt the revision of `forced`.
void CheckForced(const Site& site, const kvctl::follow::ForcedSwitch& forced);

}  // namespace keelson::sim
