// Divides --cache-bytes between the store's cache of versions and RocksDB's cache of blocks.
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "server/node/node_options.h"

namespace keelson::server {

// A `cache_bytes` of 0 chooses the default. FailedPrecondition if `memory_limit` is too small.
absl::Status SetCacheSizes(uint64_t cache_bytes, uint64_t memory_limit, NodeOptions& options);

}  // namespace keelson::server
