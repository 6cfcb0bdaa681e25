// The two helpers that record structs need for their codec (codec.h).
#pragma once

#include <memory>
#include <utility>

namespace keelson {
struct JsonValue;
}

namespace keelson::model {

template <typename T>
class Fields;
template <typename T>
struct Codec;

// The JSON object that a struct was read from. Writing the struct changes only the modified fields
// of that object, so fields of later versions survive. Comparisons ignore the origin.
struct Origin {
  std::shared_ptr<const JsonValue> object = {};
  friend bool operator==(const Origin&, const Origin&) { return true; }
};

// An immutable value that is cheap to copy. To change it, copy `*shared`, edit the copy and assign.
template <typename T>
class Shared {
 public:
  Shared() = default;
  // NOLINTNEXTLINE(google-explicit-constructor): it stands in for the value.
  Shared(T value) : value_(std::make_shared<const T>(std::move(value))) {}

  const T& operator*() const {
    static const auto* const empty = new T();
    return value_ != nullptr ? *value_ : *empty;
  }
  const T* operator->() const { return &**this; }
  friend bool operator==(const Shared& a, const Shared& b) {
    return a.value_ == b.value_ || *a == *b;
  }

 private:
  friend struct Codec<Shared>;

  std::shared_ptr<const T> value_;
  bool as_read_ = false;  // The value's origin is its exact JSON.
};

}  // namespace keelson::model
