// Deliberate bugs of the port that the simulator must catch. All are off in a real build.
#pragma once

#include "base/mutant.h"

namespace keelson::server::zookeeper {

// A member responds although the session's renewal is not confirmed.
KEELSON_DEFINE_MUTANT(kMutantCutOffResponds, "ZK_CUT_OFF_RESPONDS");

// A member that lags reports a session as expired because it does not know it yet.
KEELSON_DEFINE_MUTANT(kMutantExpiryByLocalState, "ZK_EXPIRY_BY_LOCAL_STATE");

// A write whose outcome is unknown gets an error, and the connection goes on.
KEELSON_DEFINE_MUTANT(kMutantUnknownIsFailed, "ZK_UNKNOWN_IS_FAILED");

// A read between two pipelined writes uses the newest revision.
KEELSON_DEFINE_MUTANT(kMutantReadSeesLaterWrite, "ZK_READ_SEES_LATER_WRITE");

// The response to a write leaves before the events of its revision.
KEELSON_DEFINE_MUTANT(kMutantResponseBeforeEvent, "ZK_RESPONSE_BEFORE_EVENT");

// Connections stay open when a snapshot replaces the store.
KEELSON_DEFINE_MUTANT(kMutantWatchesSurviveSnapshot, "ZK_WATCHES_SURVIVE_SNAPSHOT");

}  // namespace keelson::server::zookeeper
