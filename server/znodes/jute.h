// Jute, the encoding of ZooKeeper's messages and files. Numbers are big-endian. A string or a list
// begins with a count of four bytes, and -1 means null.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace keelson::server::zookeeper {

// After the first error, ok() is false and every read returns zero or an empty string.
class JuteReader {
 public:
  explicit JuteReader(std::string_view bytes) : rest_(bytes) {}

  bool ok() const { return ok_; }
  std::string_view rest() const { return rest_; }
  void Fail() {
    ok_ = false;
    rest_ = {};
  }

  std::string_view Bytes(size_t count) {
    if (count > rest_.size()) Fail();
    const std::string_view bytes = rest_.substr(0, count);
    rest_.remove_prefix(bytes.size());
    return bytes;
  }
  int32_t Int() { return static_cast<int32_t>(Number<uint32_t>()); }
  int64_t Long() { return static_cast<int64_t>(Number<uint64_t>()); }
  bool Bool() { return Number<uint8_t>() != 0; }

  std::optional<std::string_view> NullableString() {
    const int32_t size = Int();
    if (size == -1) return std::nullopt;
    return Bytes(static_cast<size_t>(size));
  }
  std::string_view String() { return NullableString().value_or(""); }
  // A null path is an error.
  std::string_view Path() {
    const std::optional<std::string_view> path = NullableString();
    if (!path) Fail();
    return path.value_or("");
  }

  // Returns the length of a list whose items take at least `item_bytes`. A null list is empty.
  size_t Count(size_t item_bytes) {
    const int32_t count = Int();
    if (count < 0) return 0;
    if (static_cast<size_t>(count) > rest_.size() / item_bytes) Fail();
    return ok_ ? static_cast<size_t>(count) : 0;
  }

 private:
  template <typename Unsigned>
  Unsigned Number() {
    const std::string_view bytes = Bytes(sizeof(Unsigned));
    return ok_ ? GetBig<Unsigned>(bytes.data()) : 0;
  }

  std::string_view rest_;
  bool ok_ = true;
};

// Appends to a string that outlives it.
class JuteWriter {
 public:
  explicit JuteWriter(std::string* out) : out_(*out) {}

  JuteWriter& Int(int32_t value) { return Number(__builtin_bswap32(static_cast<uint32_t>(value))); }
  JuteWriter& Long(int64_t value) {
    return Number(__builtin_bswap64(static_cast<uint64_t>(value)));
  }
  JuteWriter& Bool(bool value) { return Number<uint8_t>(value ? 1 : 0); }
  JuteWriter& Count(size_t count) { return Int(static_cast<int32_t>(count)); }
  JuteWriter& Null() { return Int(-1); }
  JuteWriter& String(std::string_view text) { return Count(text.size()).Bytes(text); }
  JuteWriter& Bytes(std::string_view bytes) {
    out_.append(bytes);
    return *this;
  }

 private:
  template <typename Unsigned>
  JuteWriter& Number(Unsigned swapped) {
    char bytes[sizeof(Unsigned)];
    PutLittle(swapped, bytes);
    return Bytes({bytes, sizeof(bytes)});
  }

  std::string& out_;
};

}  // namespace keelson::server::zookeeper
