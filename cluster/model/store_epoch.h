// Lets a host recognise that the store was restored from a backup, or reset.
#pragma once

#include <cstdint>

namespace keelson::model {

struct StoreEpoch {
  uint64_t cluster = 0;  // The store's cluster id; 0 before the first response.
  int64_t revision = 0;  // The newest revision that the host has seen.
};

// Whether `now` comes from a store that does not continue `before`. A key that such a store lacks
// was lost, not deleted.
inline bool WasRestoredOrReset(const StoreEpoch& before, const StoreEpoch& now) {
  return before.cluster != 0 && (now.cluster != before.cluster || now.revision < before.revision);
}

}  // namespace keelson::model
