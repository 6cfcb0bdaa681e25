// A fence of etcd is the alarm CORRUPT for a member id that no member has.
#pragma once

#include <cstdint>

namespace keelson::kvctl::follow {

// 16 bits mark a fence, 24 name the target, and 24 the attempt. A delayed request that removes an
// earlier fence therefore never removes a later one.
inline uint64_t FenceId(uint64_t target_id, uint64_t attempt) {
  return uint64_t{0xfe4c} << 48 | (target_id & 0xff'ffff) << 24 | (attempt & 0xff'ffff);
}

inline bool IsFenceId(uint64_t id) { return id >> 48 == FenceId(0, 0) >> 48; }

inline bool IsFenceFor(uint64_t id, uint64_t target_id) {
  return id >> 24 == FenceId(target_id, 0) >> 24;
}

}  // namespace keelson::kvctl::follow
