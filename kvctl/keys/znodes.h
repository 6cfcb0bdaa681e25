// Reads ZooKeeper's tree through etcd's API, and formats its nodes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/keelson/client.h"
#include "kvctl/output/writer.h"
#include "proto/keelson/zookeeper.pb.h"

namespace keelson::kvctl {

struct ZnodeAt {
  v1::Znode znode;
  int64_t revision = 0;  // of the store, at which it was read
};

// Returns the path without a slash at its end. InvalidArgument if it is not absolute.
absl::StatusOr<std::string> ReadZnodePath(const std::string& argument);

absl::StatusOr<v1::Znode> ParseZnode(const client::KeyValue& pair);

// Returns nothing if the node does not exist.
absl::StatusOr<std::optional<ZnodeAt>> GetZnode(const client::Kv& kv, const std::string& path);

// The names of the children in byte order.
absl::StatusOr<std::vector<std::string>> ListChildren(const client::Kv& kv, const std::string& path,
                                                      int64_t revision);

// The fields have the names that ZooKeeper gives them.
Answer StatAnswer(const std::string& path, const v1::Znode& znode);

}  // namespace keelson::kvctl
