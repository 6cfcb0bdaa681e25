// Reads parts of the files of a tree, or their checksums.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/owned_fd.h"

namespace keelson::rsync {

// Agents of different versions rely on these constants.
inline constexpr int64_t kBlockBytes = 8192;
inline constexpr int64_t kChecksumBytes = 16;
// The limits of one call, so that its request and its result each fit into a message.
inline constexpr size_t kMaxRanges = 500;
inline constexpr int64_t kMaxReadBytes = 3 << 20;
inline constexpr int64_t kMaxSummedBytes = 64 << 20;

struct Range {
  std::string path = {};  // As in Listing::files.
  int64_t offset = 0;
  int64_t length = 0;
};
using Ranges = std::vector<Range>;

enum class Form { kBytes, kChecksums };

// XXH3 with 128 bits.
std::string ChecksumOf(std::string_view bytes);

// Returns for each range its bytes, or the checksums of its blocks. A result ends where its file
// ends, and is empty if the path is not that of a regular file. The ranges may come from a peer.
absl::StatusOr<std::vector<std::string>> ReadRanges(const std::string& root, const Ranges& ranges,
                                                    Form form);
using RangeReader = std::function<absl::StatusOr<std::vector<std::string>>(const Ranges&, Form)>;

// Opens a regular file. A container may replace any part of `path` by a link, so this follows no
// link below `root`. NotFound if the path leads to anything else.
absl::StatusOr<OwnedFd> OpenFileBelow(const std::string& root, const std::string& path, int flags);

}  // namespace keelson::rsync
