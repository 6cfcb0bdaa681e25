// Which of the containers of a host have to go so that there is room for another.
#pragma once

#include <cstddef>
#include <vector>

#include "cluster/schedule/host_table.h"

namespace keelson::schedule {

struct Leaver {
  Capacity size = {};
  double cost = 0;  // of its going
};

struct LeaverSet {
  std::vector<size_t> chosen = {};  // in their order
  double cost = 0;
};

// The cheapest of `leavers` that free `lacking` together, as far as looking at each alone and at
// the most helpful ones together finds it; none is superfluous. None are chosen if not even all are
// enough. `whole` is the capacity of the host.
LeaverSet SmallestSet(const Capacity& lacking, const Capacity& whole,
                      const std::vector<Leaver>& leavers);

}  // namespace keelson::schedule
