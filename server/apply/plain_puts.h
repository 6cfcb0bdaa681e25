// Reads the most frequent request, a put without options, as views into the bytes of its entry.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/container/inlined_vector.h"

namespace keelson::server {

struct PlainPut {
  std::string_view key;
  std::string_view value;
  int64_t lease = 0;
};

// Returns nothing if the PutRequest has no key, or any further field.
std::optional<PlainPut> ReadPlainPut(std::string_view request);

struct PlainPuts {
  std::string_view head;  // the serialized LogEntry without its puts
  absl::InlinedVector<PlainPut, 32> puts;
};

// Returns false unless the entry ends with a plain `put`, or with `puts`.
bool ReadPlainPuts(std::string_view entry, PlainPuts* out);

}  // namespace keelson::server
