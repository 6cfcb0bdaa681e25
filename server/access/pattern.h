// The keys that a Range or DeleteRange request means, with or without a pattern.
#pragma once

#include <algorithm>
#include <string_view>

#include "base/glob.h"
#include "proto/etcd/rpc.pb.h"
#include "server/access/ranges.h"

namespace keelson::server {

// The smallest range that holds all keys which match `pattern`.
inline storage::KeyRange RangeOfPattern(std::string_view pattern) {
  const Glob::Literal literal = Glob::LiteralOf(pattern);
  if (literal.pattern_bytes == pattern.size()) return storage::KeyRange::Single(literal.text);
  if (literal.text.empty()) return storage::KeyRange::From(std::string_view("\0", 1));
  return storage::KeyRange::Prefix(literal.text);
}

inline storage::KeyRange RangeOf(const etcdserverpb::RangeRequest& request) {
  if (request.keelson_glob().empty()) return ToRange(request.key(), request.range_end());
  storage::KeyRange range = RangeOfPattern(request.keelson_glob());
  range.begin = std::max(range.begin, request.keelson_glob_from());
  return range;
}

inline storage::KeyRange RangeOf(const etcdserverpb::DeleteRangeRequest& request) {
  if (request.keelson_glob().empty()) return ToRange(request.key(), request.range_end());
  return RangeOfPattern(request.keelson_glob());
}

}  // namespace keelson::server
