// Reads a directory of the v2 API from a view, on any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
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
};

// Makes the response to a get of a directory, in slices. The nodes are sorted by key.
class Listing {
 public:
  Listing(storage::ReadViewPtr view, const v1::V2Node& directory, const ListingOptions& options);
  ~Listing();

  // Works for a time that suits a turn of the loop. Returns true once the body is complete.
  absl::StatusOr<bool> Step();
  size_t held_bytes() const;
  std::string TakeBody();

 private:
  class Tree;
  const std::unique_ptr<Tree> tree_;
};

}  // namespace keelson::server::v2
