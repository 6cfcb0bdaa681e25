// The size of the store as clients and dashboards see it.
#pragma once

#include <cstdint>

#include "server/node/node.h"

namespace keelson::server {

// Equal on all members that have applied the same entries. An empty store is not shown as 0: tools
// take that, and a field that JSON then leaves out, for a member that does not know its size.
inline int64_t ShownDbSize(const Node& node) {
  constexpr int64_t kEmptyStore = 4096;
  return node.db_size() + kEmptyStore;
}

}  // namespace keelson::server
