// The watches that the connections of this member have set.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/container/node_hash_map.h"
#include "proto/keelson/zookeeper_keys.h"

namespace keelson::server::zookeeper {

using zookeeper_keys::EventType;
enum class ConnectionId : uint64_t {};

// Kinds of watches are bits. A connection can have all kinds on one path.
using WatchKinds = uint8_t;
inline constexpr WatchKinds kDataWatch = 1;  // also set by exists
inline constexpr WatchKinds kChildWatch = 2;
inline constexpr WatchKinds kPersistentWatch = 4;
inline constexpr WatchKinds kRecursiveWatch = 8;
inline constexpr WatchKinds kAllWatches = 15;

// Loop thread only.
class WatchTable {
 public:
  // For the watches of one connection: the bytes of each path, and 128 more.
  static constexpr size_t kMaxConnectionBytes = 256 << 20;

  // Returns false if the connection has reached its limit.
  bool Add(ConnectionId connection, std::string_view path, WatchKinds kind);
  bool Has(ConnectionId connection, std::string_view path, WatchKinds kinds) const;
  void Remove(ConnectionId connection, std::string_view path, WatchKinds kinds);
  void RemoveAll(ConnectionId connection);

  // Whether Trigger could return a connection for `path`.
  bool MayConcern(std::string_view path) const;
  // Returns the connections that receive the event, each once and in ascending order, and removes
  // the one-shot watches that it fires.
  std::vector<ConnectionId> Trigger(EventType type, std::string_view path);

  size_t watches() const { return watches_; }
  size_t paths() const { return paths_.size(); }
  size_t connections() const { return connections_.size(); }

 private:
  using Paths = absl::node_hash_map<std::string, absl::btree_map<ConnectionId, WatchKinds>>;
  struct Owned {
    absl::flat_hash_set<const std::string*> paths;  // the keys of `paths_`
    size_t bytes = 0;
  };

  void Collect(std::string_view path, WatchKinds kinds, std::vector<ConnectionId>* found) const;

  Paths paths_;
  absl::flat_hash_map<ConnectionId, Owned> connections_;
  size_t watches_ = 0;
  size_t recursive_watches_ = 0;
};

}  // namespace keelson::server::zookeeper
