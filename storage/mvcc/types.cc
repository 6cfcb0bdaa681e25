#include "storage/mvcc/types.h"

#include <algorithm>
#include <new>

namespace keelson::storage {

KeyValuePtr SharePair(const KeyValueRef& pair) {
  void* const memory = ::operator new(sizeof(SharedPair) + pair.key.size() + pair.value.size());
  char* const key = static_cast<char*>(memory) + sizeof(SharedPair);
  char* const value = std::copy(pair.key.begin(), pair.key.end(), key);
  std::copy(pair.value.begin(), pair.value.end(), value);
  auto* const shared = new (memory) SharedPair{pair};
  shared->key = {key, pair.key.size()};
  shared->value = {value, pair.value.size()};
  return KeyValuePtr(shared);
}

KeyValue CopyPair(const KeyValueRef& pair) {
  return {.key = std::string(pair.key),
          .value = std::string(pair.value),
          .create_revision = pair.create_revision,
          .mod_revision = pair.mod_revision,
          .version = pair.version,
          .lease = pair.lease};
}

KeyRange KeyRange::Single(std::string_view key) {
  KeyRange range;
  range.begin = std::string(key);
  range.end = range.begin + '\0';
  return range;
}

KeyRange KeyRange::Prefix(std::string_view prefix) {
  KeyRange range;
  range.begin = std::string(prefix);
  std::string end(prefix);
  while (!end.empty() && end.back() == '\xff') end.pop_back();
  if (end.empty()) return range;
  end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
  range.end = std::move(end);
  return range;
}

bool KeyRange::single() const {
  return end && end->size() == begin.size() + 1 && end->back() == '\0' &&
         std::string_view(*end).substr(0, begin.size()) == begin;
}

}  // namespace keelson::storage
