// Deliberate bugs of the tree that the simulator must catch. All are off in a real build.
#pragma once

#include "base/mutant.h"

namespace keelson::server::zookeeper {

// The end of a session deletes its keys without updating their parents.
KEELSON_DEFINE_MUTANT(kMutantExpiryDeletesBlindly, "ZK_EXPIRY_DELETES_BLINDLY");

// A write is applied although its session has moved to another connection.
KEELSON_DEFINE_MUTANT(kMutantOldConnectionWrites, "ZK_OLD_CONNECTION_WRITES");

// A failed multi keeps the operations before the failure.
KEELSON_DEFINE_MUTANT(kMutantFailedMultiStays, "ZK_FAILED_MULTI_STAYS");

}  // namespace keelson::server::zookeeper
