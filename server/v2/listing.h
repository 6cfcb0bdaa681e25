// Reads a directory of the v2 API from a view, on any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "proto/keelson/v2.pb.h"
#include "storage/mvcc/read_view.h"

namespace keelson::server::v2 {

// A larger listing fails with ResourceExhausted.
inline constexpr size_t kMaxListingBytes = 256 << 20;

struct ListingOptions {
  bool recursive = false;
  int64_t now_ms = 0;
  bool on_loop = false;
};

// Returns the JSON of `directory` with the nodes below it, sorted by key. On the loop it returns
// nothing if the directory is too large for a turn.
absl::StatusOr<std::optional<std::string>> ListDirectory(const storage::ReadView& view,
                                                         const v1::V2Node& directory,
                                                         const ListingOptions& options);

}  // namespace keelson::server::v2
