// Deliberate bugs of the services that the simulator must catch. All off in a real build.
#pragma once

#include "base/mutant.h"

namespace keelson::server {

// The end of a turn does not write out the answers to clients.
#ifdef KEELSON_MUTANT_ANSWERS_NOT_FLUSHED
inline constexpr bool kMutantAnswersNotFlushed = true;
#else
KEELSON_DEFINE_MUTANT(kMutantAnswersNotFlushed, "ANSWERS_NOT_FLUSHED");
#endif

// The end of a turn does not write out the messages to peers that may leave after the answers.
#ifdef KEELSON_MUTANT_PEERS_NOT_FLUSHED
inline constexpr bool kMutantPeersNotFlushed = true;
#else
KEELSON_DEFINE_MUTANT(kMutantPeersNotFlushed, "PEERS_NOT_FLUSHED");
#endif

}  // namespace keelson::server
