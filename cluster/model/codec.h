// Converts structs to and from JSON. One function lists the fields of a struct for both directions:
//
//   void Describe(Fields<Taint>& field) {
//     field("key", &Taint::key, kRequired);
//     field("value", &Taint::value);
//   }
//
// The rules, which hold for every record:
// 1. A field of the wrong type, or a required field that is missing, is an error with its path.
// 2. A missing or null field has its default, and a field with its default is not written.
// 3. A struct with a member `Origin origin` keeps unknown fields. If it was not changed, it is
//    written back byte for byte. A changed field keeps its position, and a new field is appended.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "cluster/model/codec_values.h"

namespace keelson::model {

enum Presence {
  kOptional,
  kAlways,    // Written even with its default, since programs rely on it.
  kRequired,  // Also an error if it is missing.
  kLenient,   // A wrong type counts as missing: released versions stored it without a check.
};

// The JSON object that a Describe() function reads or writes.
struct ObjectAccess {
  Reading* reading = nullptr;  // Null while writing.
  const JsonValue* in = nullptr;
  size_t known = 0;  // The number of members of `in` that were read.
  bool ok = true;
  JsonValue out = {};
  Style style = Style::kWithUnknown;
};

template <typename T>
class Fields {
 public:
  Fields(ObjectAccess& object, T* target) : object_(object), target_(target) {}
  // `before` is the value that the object holds already.
  Fields(ObjectAccess& object, const T* value, const T* before)
      : object_(object), value_(value), before_(before) {}

  template <typename F>
  void operator()(std::string_view name, F T::*member, Presence presence = kOptional) {
    if (target_ != nullptr) return Read(name, &(target_->*member), Defaults().*member, presence);
    Write(name, value_->*member, before_->*member, Defaults().*member, presence);
  }

  // The fields of `member` stand in the same JSON object.
  template <typename Part>
  void Inline(Part T::*member) {
    Fields<Part> part = target_ != nullptr
                            ? Fields<Part>(object_, &(target_->*member))
                            : Fields<Part>(object_, &(value_->*member), &(before_->*member));
    Describe(part);
  }

  // The same for members that are stored in another shape, such as an enum that is stored as flags.
  template <typename Part>
  void Inline(Part (*to_stored)(const T&), void (*from_stored)(Part, T*)) {
    Part stored = target_ != nullptr ? Part() : to_stored(*value_);
    const Part before = target_ != nullptr ? Part() : to_stored(*before_);
    Fields<Part> part = target_ != nullptr ? Fields<Part>(object_, &stored)
                                           : Fields<Part>(object_, &stored, &before);
    Describe(part);
    if (target_ != nullptr) from_stored(std::move(stored), target_);
  }

  static const T& Defaults() {
    static const auto* const defaults = new T();
    return *defaults;
  }

 private:
  template <typename F>
  void Read(std::string_view name, F* out, const F& fallback, Presence presence) {
    if (!object_.ok) return;
    const JsonValue* const json = object_.in->Find(name);
    if (json != nullptr) ++object_.known;
    if (json == nullptr || json->is_null()) {
      if (presence == kRequired) object_.ok = object_.reading->Missing(name);
    } else if (Codec<F>::Read(*object_.reading, *json, out)) {
      return;
    } else if (presence == kLenient) {
      object_.reading->ForgetProblem();
      *out = fallback;
    } else {
      object_.ok = object_.reading->FailedIn(name);
    }
  }

  template <typename F>
  void Write(std::string_view name, const F& value, const F& before, const F& fallback,
             Presence presence) {
    const bool always = presence == kAlways || presence == kRequired;
    if (value == before && (!always || object_.out.Find(name) != nullptr)) return;
    if (!always && value == fallback) return object_.out.Remove(name);
    JsonValue json = Codec<F>::Write(value, object_.style);
    if constexpr (requires { typename F::mapped_type; }) {
      if (const JsonValue* const old = object_.out.Find(name)) KeepOrderOf(*old, &json);
    }
    object_.out.Set(name, std::move(json));
  }

  ObjectAccess& object_;
  T* target_ = nullptr;  // Set while reading.
  const T* value_ = nullptr;
  const T* before_ = nullptr;
};

// A struct with a Describe() function.
template <typename T>
struct Codec {
  static constexpr bool kHasOrigin = requires(T value) { value.origin; };

  static bool Read(Reading& reading, const JsonValue& json, T* out) {
    if (!json.is_object()) return reading.Expected("an object", json);
    const size_t unknown_before = reading.unknown_fields();
    ObjectAccess object{.reading = &reading, .in = &json};
    Fields<T> fields(object, out);
    Describe(fields);
    reading.CountUnknown(json.members.size() - object.known);
    if constexpr (kHasOrigin) {
      out->origin = reading.OriginOf(json, reading.unknown_fields() > unknown_before);
    }
    return object.ok;
  }

  static JsonValue Write(const T& value, Style style) {
    if constexpr (kHasOrigin) {
      if (value.origin.object != nullptr && style == Style::kWithUnknown) {
        T before{};
        Reading reading(value.origin.object, KeepOrigin::kIfUnknown);
        Read(reading, *value.origin.object, &before);
        return Patch(*value.origin.object, before, value, style);
      }
    }
    return Patch(JsonValue::Object(), Fields<T>::Defaults(), value, style);
  }

 private:
  static JsonValue Patch(JsonValue json, const T& before, const T& value, Style style) {
    ObjectAccess object{.out = std::move(json), .style = style};
    Fields<T> fields(object, &value, &before);
    Describe(fields);
    return std::move(object.out);
  }
};

// Returns DataLoss with the path of the field that cannot be read.
template <typename T>
absl::StatusOr<T> Decode(JsonValue json, KeepOrigin keep = KeepOrigin::kAlways) {
  const auto document = std::make_shared<const JsonValue>(std::move(json));
  Reading reading(document, keep);
  T value{};
  if (!Codec<T>::Read(reading, *document, &value)) return reading.problem();
  return value;
}

template <typename T>
absl::StatusOr<T> DecodeText(std::string_view text, KeepOrigin keep = KeepOrigin::kAlways) {
  auto json = ParseJson(text);
  // The parser's message quotes the text, which can hold secrets.
  if (!json.ok()) return absl::DataLossError("the value is not JSON");
  return Decode<T>(*std::move(json), keep);
}

template <typename T>
JsonValue Encode(const T& value, Style style = Style::kWithUnknown) {
  return Codec<T>::Write(value, style);
}

template <typename T>
std::string EncodeText(const T& value) {
  return keelson::ToJson(Encode(value));
}

}  // namespace keelson::model
