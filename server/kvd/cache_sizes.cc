#include "server/kvd/cache_sizes.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace keelson::server {

absl::Status SetCacheSizes(uint64_t cache_bytes, uint64_t memory_limit, NodeOptions& options) {
  constexpr uint64_t kDefaultCacheBytes = 160 << 20;
  // The other half is for unflushed writes, requests and responses.
  const uint64_t max_bytes = memory_limit / 2;
  if (cache_bytes > max_bytes) {
    return absl::FailedPreconditionError(absl::StrCat(
        "--cache-bytes=", cache_bytes, " is more than half of the ", memory_limit >> 20,
        " MiB of memory that the machine and the cgroup allow; set it to at most ", max_bytes,
        ", omit it, or give kvd more memory"));
  }
  if (cache_bytes == 0) cache_bytes = std::min(kDefaultCacheBytes, memory_limit / 8);
  options.block_cache_bytes = cache_bytes / 5;
  options.recent_bytes = cache_bytes - options.block_cache_bytes;
  return absl::OkStatus();
}

}  // namespace keelson::server
