// The keys of several ranges together: what the roles of one user allow.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "storage/mvcc/types.h"

namespace keelson::server {

class KeySet {
 public:
  void Add(const storage::KeyRange& range);
  void Add(const KeySet& other);

  // Whether every key that can lie in `range` is in it, however many ranges that takes. Of a range
  // in which no key can lie: whether its first one is.
  bool Covers(const storage::KeyRange& range) const;

  // The first key at or above `from` that is inside or outside the set, if there is one.
  std::optional<std::string> NextInside(const std::string& from) const;
  std::optional<std::string> NextOutside(const std::string& from) const;

 private:
  // From begin to end (none: to infinity); none touches another.
  std::map<std::string, std::optional<std::string>> parts_;
};

}  // namespace keelson::server
