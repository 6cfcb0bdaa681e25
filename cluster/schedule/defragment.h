// Capacity for a container that fits on no host although there would be enough in all.
//
// Two things keep free room from being of use. It is spread over many hosts: then smaller
// containers have to go elsewhere, and they may push out even smaller ones. Or some hosts have only
// processors left, and others only memory: then two such hosts exchange containers.
#pragma once

#include <cstddef>
#include <vector>

#include "cluster/schedule/board.h"

namespace keelson::schedule {

// Steps after which `piece`, which has no host, fits on one. Empty if none were found.
std::vector<Board::Step> FreeCapacityFor(size_t piece, const Board& board);

// Lets the two hosts exchange containers that gain the most from it, and returns the steps. None if
// none gain much.
std::vector<Board::Step> Exchange(Board* board);

}  // namespace keelson::schedule
