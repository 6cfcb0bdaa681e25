// Shrinks the store's thresholds at random, so that a few small keys take the paths of many large
// ones: THRESHOLDS.md.
#pragma once

#include "tests/sim/sim_member.h"
#include "tests/sim/world.h"

namespace keelson::sim {

// Draws them for one member, so that members on different paths must still agree.
void ShrinkThresholds(Dice& dice, SimMember& member);

}  // namespace keelson::sim
