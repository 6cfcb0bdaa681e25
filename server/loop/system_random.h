// The random source of a real process.
#pragma once

#include "server/seams/seams.h"

namespace keelson::server {

// The kernel's random numbers, good for secrets, too. Copies of the returned function share one
// sequence; one thread at a time.
Random MakeSystemRandom();

}  // namespace keelson::server
