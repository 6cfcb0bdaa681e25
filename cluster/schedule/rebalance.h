// Which containers are to change their hosts so that all hosts are of use again: after one came
// back empty, or when free room is spread too thin for a container that waits.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/model/cluster_view.h"

namespace keelson::schedule {

struct Move {
  model::SlotId slot;
  std::string from, to, reason;
};

// Returns at most `max_moves` moves, the most useful first. Each is possible once those before it
// are done. A container stays if it has local data, is global, shares a namespace, is stopped, or
// belongs to an application that is not ready. A container may move twice: first out of the way,
// then to its final host.
std::vector<Move> Rebalance(const model::ClusterView& view, size_t max_moves);

}  // namespace keelson::schedule
