// Reads the two kinds of files in ZooKeeper's data directory, as versions 3.4 to 3.9 write them.
// README.md has their bytes. Errors are DataLoss, and do not name the file.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/zookeeper/imported_tree.h"

namespace keelson::server::zookeeper {

// Returns the bytes of a snapshot, which the suffix of `name` may mark as compressed.
absl::StatusOr<std::string> DecompressSnapshot(std::string_view name, std::string bytes);

// `zxid` is the one in the file's name.
absl::StatusOr<ImportedTree> ParseSnapshot(std::string_view bytes, int64_t zxid);

// Applies the changes after `tree->zxid`, and fails if one is missing in between. A last record
// that was not completely written is ignored, as ZooKeeper does.
absl::Status ReplayLog(std::string_view bytes, ImportedTree* tree);

uint32_t Adler32(std::string_view bytes);

}  // namespace keelson::server::zookeeper
