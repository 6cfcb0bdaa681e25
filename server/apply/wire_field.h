// Walks the fields of a serialized protobuf message, without copying them.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/bytes.h"

namespace keelson::server {

struct WireField {
  enum Type : uint8_t { kVarint = 0, kFixed64 = 1, kBytes = 2 };

  uint64_t number = 0;
  Type type = kVarint;
  uint64_t value = 0;           // of a varint or a fixed64
  std::string_view bytes = {};  // of a string or a message

  bool Is(uint64_t wanted_number, Type wanted_type) const {
    return number == wanted_number && type == wanted_type;
  }
};

// Takes the next field. Returns false at the end, at damage, and at a type that no entry uses.
inline bool TakeField(std::string_view* message, WireField* field) {
  uint64_t tag = 0;
  if (!TakeVarint(message, &tag)) return false;
  *field = {.number = tag >> 3, .type = static_cast<WireField::Type>(tag & 7)};
  if (field->type == WireField::kFixed64) return TakeLittle(message, &field->value);
  if (!TakeVarint(message, &field->value)) return false;
  if (field->type == WireField::kVarint) return true;
  if (field->type != WireField::kBytes || field->value > message->size()) return false;
  field->bytes = message->substr(0, field->value);
  message->remove_prefix(field->value);
  return true;
}

}  // namespace keelson::server
