// Codecs of the values that fields have: numbers, strings, enums, ids and containers.
#pragma once

#include <concepts>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "absl/time/time.h"
#include "cluster/model/reading.h"

namespace keelson::model {

// Reads `json` into `out`, which has its default value. Null leaves the default.
template <typename T>
bool ReadValue(Reading& reading, const JsonValue& json, T* out) {
  return json.is_null() || Codec<T>::Read(reading, json, out);
}

template <>
struct Codec<bool> {
  static bool Read(Reading& reading, const JsonValue& json, bool* out) {
    *out = json.text == "true";
    return json.kind == JsonValue::Kind::kBool || reading.Expected("true or false", json);
  }
  static JsonValue Write(bool value, Style) { return JsonValue::Bool(value); }
};

template <>
struct Codec<int64_t> {
  static constexpr auto Read = ReadInteger;
  static JsonValue Write(int64_t value, Style) { return JsonValue::Int(value); }
};

template <>
struct Codec<double> {
  static constexpr auto Read = ReadNumber;
  static JsonValue Write(double value, Style) { return WriteNumber(value); }
};

template <>
struct Codec<std::string> {
  static bool Read(Reading& reading, const JsonValue& json, std::string* out) {
    *out = json.text;
    return json.is_text() || reading.Expected("a string", json);
  }
  static JsonValue Write(const std::string& value, Style) { return JsonValue::Text(value); }
};

// Stored as nanoseconds.
template <>
struct Codec<absl::Duration> {
  static bool Read(Reading& reading, const JsonValue& json, absl::Duration* out) {
    int64_t nanoseconds = 0;
    if (!ReadInteger(reading, json, &nanoseconds)) return false;
    *out = absl::Nanoseconds(nanoseconds);
    return true;
  }
  static JsonValue Write(absl::Duration value, Style) {
    return JsonValue::Int(absl::ToInt64Nanoseconds(value));
  }
};

// An enum is stored by name: NamesOf(Enum) lists the names in the order of the enumerators. An
// empty string leaves the default.
template <typename T>
requires std::is_enum_v<T>
struct Codec<T> {
  static bool Read(Reading& reading, const JsonValue& json, T* out) {
    const std::span<const std::string_view> names = NamesOf(T());
    if (json.is_text() && json.text.empty()) return true;
    std::string choices = "one of";
    for (size_t i = 0; i < names.size(); ++i) {
      if (!json.is_text() || names[i] != json.text) continue;
      *out = static_cast<T>(i);
      return true;
    }
    for (const std::string_view name : names) choices.append(" ").append(name);
    return reading.Expected(choices, json);
  }
  static JsonValue Write(T value, Style) {
    return JsonValue::Text(NamesOf(value)[static_cast<size_t>(value)]);
  }
};

template <typename T>
concept StoredAsText = requires(const T& value, std::string_view text) {
  { T::Parse(text) } -> std::same_as<std::optional<T>>;
  { value.ToString() } -> std::same_as<std::string>;
};

template <StoredAsText T>
struct Codec<T> {
  static bool Read(Reading& reading, const JsonValue& json, T* out) {
    std::optional<T> value = json.is_text() ? T::Parse(json.text) : std::nullopt;
    if (!value) return reading.Expected("a string of the documented form", json);
    *out = *std::move(value);
    return true;
  }
  static JsonValue Write(const T& value, Style) { return JsonValue::Text(value.ToString()); }
};

template <typename T>
struct Codec<std::optional<T>> {
  static bool Read(Reading& reading, const JsonValue& json, std::optional<T>* out) {
    return Codec<T>::Read(reading, json, &out->emplace());
  }
  static JsonValue Write(const std::optional<T>& value, Style style) {
    return value ? Codec<T>::Write(*value, style) : JsonValue();
  }
};

template <typename List>
struct ListCodec {
  using Item = typename List::value_type;
  static bool Read(Reading& reading, const JsonValue& json, List* out) {
    if (!json.is_array()) return reading.Expected("a list", json);
    for (size_t i = 0; i < json.items.size(); ++i) {
      Item item{};
      if (!ReadValue(reading, json.items[i], &item)) return reading.FailedIn(std::to_string(i));
      out->insert(out->end(), std::move(item));
    }
    return true;
  }
  static JsonValue Write(const List& list, Style style) {
    JsonValue json = JsonValue::Array();
    for (const Item& item : list) json.items.push_back(Codec<Item>::Write(item, style));
    return json;
  }
};

template <typename T>
struct Codec<std::vector<T>> : ListCodec<std::vector<T>> {};
template <typename T>
struct Codec<std::set<T>> : ListCodec<std::set<T>> {};

// An object. `Key` is a string, or is stored as one.
template <typename Key, typename T>
struct Codec<std::map<Key, T>> {
  static bool Read(Reading& reading, const JsonValue& json, std::map<Key, T>* out) {
    if (!json.is_object()) return reading.Expected("an object", json);
    for (const auto& [name, member] : json.members) {
      Key key{};
      T value{};
      if (!Codec<Key>::Read(reading, JsonValue::Text(name), &key) ||
          !ReadValue(reading, member, &value)) {
        return reading.FailedIn(name);
      }
      out->emplace_hint(out->end(), std::move(key), std::move(value));
    }
    return true;
  }
  static JsonValue Write(const std::map<Key, T>& map, Style style) {
    JsonValue json = JsonValue::Object();
    for (const auto& [key, value] : map) {
      json.members.emplace_back(Codec<Key>::Write(key, style).text, Codec<T>::Write(value, style));
    }
    return json;
  }
};

template <typename T>
struct Codec<Shared<T>> {
  static bool Read(Reading& reading, const JsonValue& json, Shared<T>* out) {
    auto value = std::make_shared<T>();
    if (!Codec<T>::Read(reading, json, value.get())) return false;
    out->as_read_ = value->origin.object != nullptr;
    out->value_ = std::move(value);
    return true;
  }
  static JsonValue Write(const Shared<T>& value, Style style) {
    if (value.as_read_ && style == Style::kWithUnknown) return *value->origin.object;
    return Codec<T>::Write(*value, style);
  }
};

}  // namespace keelson::model
