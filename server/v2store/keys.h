// The paths of etcd's v2 API, and the keys that hold what v3 has no place for.
//
//   /a/b                    the value of the file /a/b
//   keelson-v2/nodes/a/b    a V2Node, for a directory and for some files
//   keelson-v2/event        the V2Event of the last write; its history tells watchers the actions
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

namespace keelson::server::v2 {

// These keys do not begin with a slash, so no v2 path reaches them. v3 clients cannot put them.
inline constexpr std::string_view kOwnKeys = "keelson-v2/";
inline constexpr std::string_view kRecords = "keelson-v2/nodes";
inline constexpr std::string_view kEventKey = "keelson-v2/event";

inline constexpr size_t kMaxDepth = 100;

inline std::string RecordKey(std::string_view path) { return std::string(kRecords).append(path); }

// The prefix of all paths below a directory.
inline std::string Below(std::string_view path) {
  return path == "/" ? "/" : std::string(path) + "/";
}

inline bool IsBelow(std::string_view path, std::string_view directory) {
  if (directory == "/") return path.size() > 1;
  return path.size() > directory.size() && path.starts_with(directory) &&
         path[directory.size()] == '/';
}

// Whether a v2 client can name `key`: it is absolute, clean and not too deep.
inline bool IsPath(std::string_view key) {
  if (key == "/") return true;
  size_t depth = 0;
  for (; key.starts_with('/') && depth < kMaxDepth; ++depth) {
    const size_t end = std::min(key.find('/', 1), key.size());
    const std::string_view name = key.substr(1, end - 1);
    if (name.empty() || name == "." || name == "..") return false;
    key.remove_prefix(end);
  }
  return depth > 0 && key.empty();
}

// Whether a name between `directory` and `path` begins with an underscore.
// REQUIRES: IsBelow(path, directory).
inline bool IsHidden(std::string_view path, std::string_view directory) {
  return path.find("/_", directory == "/" ? 0 : directory.size()) != path.npos;
}

}  // namespace keelson::server::v2
