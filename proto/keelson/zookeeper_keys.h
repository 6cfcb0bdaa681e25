// The keys of ZooKeeper's tree, and the event that a change of a node's record means. The server
// and kvctl share them.
//
//   /zookeeper/data/a/b          the data of the node /a/b, as it is
//   /zookeeper/stat/a\0b         its Znode; the zero byte makes the children of /a one range
//   /zookeeper/expiring/a/b      empty; only for a container or a TTL node
//   /zookeeper/sessions/HEX      a ZooKeeperSession
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "proto/keelson/zookeeper.pb.h"

namespace keelson::zookeeper_keys {

inline constexpr std::string_view kRoot = "/zookeeper/";
inline constexpr std::string_view kRootEnd = "/zookeeper0";
inline constexpr std::string_view kData = "/zookeeper/data";
inline constexpr std::string_view kStat = "/zookeeper/stat";
// The tree exists if this key does. It is StatKey("/").
inline constexpr std::string_view kRootStat("/zookeeper/stat\0", 16);
inline constexpr std::string_view kExpiring = "/zookeeper/expiring";
inline constexpr std::string_view kSessions = "/zookeeper/sessions/";

inline std::string Joined(std::string_view prefix, std::string_view path) {
  std::string key;
  key.reserve(prefix.size() + path.size() + 1);
  return key.append(prefix).append(path);
}

inline std::string DataKey(std::string_view path) { return Joined(kData, path); }
inline std::string ExpiringKey(std::string_view path) { return Joined(kExpiring, path); }

// REQUIRES: `path` contains a slash.
inline std::string StatKey(std::string_view path) {
  std::string key = Joined(kStat, path);
  key[kStat.size() + path.rfind('/')] = '\0';
  return key;
}

// REQUIRES: `key` is a StatKey.
inline std::string PathOfStatKey(std::string_view key) {
  std::string path(key.substr(kStat.size()));
  path[path.find('\0')] = '/';
  return path;
}

// The StatKey of each child is this prefix and its name. For "/", the prefix itself is the root's.
inline std::string ChildrenPrefix(std::string_view path) {
  return Joined(kStat, path == "/" ? "" : path) + '\0';
}

inline std::string SessionKey(int64_t session) {
  std::string key(kSessions);
  for (int shift = 60; shift >= 0; shift -= 4) {
    key.push_back("0123456789abcdef"[static_cast<uint64_t>(session) >> shift & 15]);
  }
  return key;
}

// The values are those of ZooKeeper's protocol.
enum class EventType : uint8_t {
  kCreated = 1,
  kDeleted = 2,
  kDataChanged = 3,
  kChildrenChanged = 4
};

// A record is null if the node did not exist. A change of the ACL is no event.
inline std::optional<EventType> EventOf(const v1::Znode* before, const v1::Znode* after) {
  if (after == nullptr) return EventType::kDeleted;
  if (before == nullptr) return EventType::kCreated;
  if (before->version() != after->version()) return EventType::kDataChanged;
  if (before->children() != after->children()) return EventType::kChildrenChanged;
  return std::nullopt;
}

// Stat's cversion counts the creations and the deletions of children.
inline int32_t CversionOf(const v1::Znode& node) {
  return static_cast<int32_t>(2 * node.children_created() - node.children());
}

}  // namespace keelson::zookeeper_keys
