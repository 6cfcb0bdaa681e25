// Reads the records of the tree, and encodes a node's Stat.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/status/statusor.h"
#include "proto/keelson/zookeeper.pb.h"
#include "server/znodes/jute.h"
#include "storage/mvcc/types.h"

namespace keelson::server::zookeeper {

// Empty if the node does not exist.
using MaybeZnode = std::optional<v1::Znode>;

// Decodes the result of reading a StatKey. DataLoss: the record is damaged.
absl::StatusOr<MaybeZnode> DecodeZnode(const absl::StatusOr<storage::KeyValuePtr>& pair);

// A node that every tree has. REQUIRES: IsFixedPath(path).
v1::Znode FixedZnode(std::string_view path);

// The lease of the node's record: its session, or 0.
inline int64_t LeaseOf(const v1::Znode& node) { return node.ephemeral_owner(); }
inline bool IsExpiring(const v1::Znode& node) { return node.container() || node.has_ttl_ms(); }
// Whether a container or a TTL node is to be deleted at `time_ms`.
bool IsDue(const v1::Znode& node, int64_t time_ms);

void WriteStat(const v1::Znode& node, JuteWriter& out);

}  // namespace keelson::server::zookeeper
