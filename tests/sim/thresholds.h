// Shrinks the store's thresholds at random, so that a few small keys take the paths of many large
// ones: THRESHOLDS.md.
#pragma once

#include "server/node/node_options.h"
#include "server/zookeeper/options.h"
#include "tests/sim/world.h"

namespace keelson::sim {

// Draws them for one member, so that members on different paths must still agree.
void ShrinkThresholds(Dice& dice, server::NodeOptions& node, server::zookeeper::Options& port);

}  // namespace keelson::sim
