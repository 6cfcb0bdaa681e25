// Reads the two kinds of files in ZooKeeper's data directory, as versions 3.4 to 3.9 write them.
// README.md has their bytes. Errors are DataLoss, and do not name the file.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/zookeeper/imported_tree.h"

namespace keelson::server::zookeeper {

// A snapshot marks containers and TTL nodes in the owner's field. The TTL has the lowest 40 bits.
inline constexpr int64_t kContainerOwner = INT64_MIN;
inline constexpr uint64_t kTtlOwnerMark = 0xff0000;
// The ACL that allows everything needs no entry in a snapshot's table.
inline constexpr int64_t kOpenAclNumber = -1;

// The files hold no passwords. Returns the SHA-256 of the one that ZooKeeper expects of a session.
std::string HashOfDerivedPassword(int64_t session);

// Returns the bytes of a snapshot, which the suffix of `name` may mark as compressed.
absl::StatusOr<std::string> DecompressSnapshot(std::string_view name, std::string bytes);

// `zxid` is the one in the file's name.
absl::StatusOr<ImportedTree> ParseSnapshot(std::string_view bytes, int64_t zxid);

// Applies the changes after `tree->zxid`, and fails if one is missing in between. A last record
// that was not completely written is ignored, as ZooKeeper does.
absl::Status ReplayLog(std::string_view bytes, ImportedTree* tree);

uint32_t Adler32(std::string_view bytes);

}  // namespace keelson::server::zookeeper
