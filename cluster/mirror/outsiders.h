// Finds the users of a mirror that the cluster cannot stop for a move.
#pragma once

#include <string>

#include "cluster/mirror/contents.h"
#include "cluster/mirror/context.h"

namespace keelson::mirror {

// Fails with the name of a process of the host, or of a foreign container, that uses the volumes.
// `context` outlives the call.
Future<Done> CheckNoOutsider(const Context& context, Device device, Contents contents);

}  // namespace keelson::mirror
