// Builds one JSON object of a request. Docker treats a missing field like its zero value, so Add
// omits empty strings, lists and maps, false, and unset optionals.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "base/json_value.h"

namespace keelson::engine {

class BodyWriter {
 public:
  template <typename T>
  BodyWriter& Add(std::string_view name, const T& value) {
    return value == T() ? *this : Set(name, value);
  }
  template <typename T>
  BodyWriter& Add(std::string_view name, const std::optional<T>& value) {
    return value ? Set(name, *value) : *this;
  }

  // Writes the field even if it has its zero value.
  template <typename T>
  BodyWriter& Set(std::string_view name, const T& value) {
    object_.Set(name, Convert(value));
    return *this;
  }

  const JsonValue& json() const { return object_; }
  friend bool operator==(const BodyWriter&, const BodyWriter&) = default;

 private:
  static JsonValue Convert(const JsonValue& json) { return json; }
  static JsonValue Convert(const BodyWriter& object) { return object.object_; }
  static JsonValue Convert(bool value) { return JsonValue::Bool(value); }
  static JsonValue Convert(int64_t number) { return JsonValue::Int(number); }
  static JsonValue Convert(absl::Duration time) { return Convert(absl::ToInt64Nanoseconds(time)); }
  static JsonValue Convert(const char* text) { return JsonValue::Text(text); }
  static JsonValue Convert(const std::string& text) { return JsonValue::Text(text); }

  template <typename T>
  static JsonValue Convert(const std::vector<T>& list) {
    JsonValue array = JsonValue::Array();
    for (const T& item : list) array.items.push_back(Convert(item));
    return array;
  }
  template <typename T>
  static JsonValue Convert(const std::map<std::string, T>& map) {
    JsonValue object = JsonValue::Object();
    for (const auto& [name, value] : map) object.members.emplace_back(name, Convert(value));
    return object;
  }

  JsonValue object_ = JsonValue::Object();
};

}  // namespace keelson::engine
