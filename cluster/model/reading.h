// The part of the codec (codec.h) that does not depend on a record's type.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "base/json_value.h"
#include "cluster/model/origin.h"

namespace keelson::model {

// When a struct keeps its origin.
enum class KeepOrigin {
  kAlways,     // The struct is written back byte for byte.
  kIfUnknown,  // Only if it has unknown fields. This saves memory in numerous records.
};

// Whether a written struct starts from its origin.
enum class Style {
  kWithUnknown,
  kKnownOnly,
};

// The state of reading one document. A failed read sets the problem and returns false; each
// enclosing field then adds its name to the path.
class Reading {
 public:
  Reading(std::shared_ptr<const JsonValue> document, KeepOrigin keep)
      : document_(std::move(document)), keep_(keep) {}

  bool Expected(std::string_view what, const JsonValue& found);
  bool Missing(std::string_view field);
  bool FailedIn(std::string_view field);
  void ForgetProblem();
  // "services.web.ports.0.target must be a number, not a string"
  absl::Status problem() const;

  size_t unknown_fields() const { return unknown_fields_; }
  void CountUnknown(size_t fields) { unknown_fields_ += fields; }
  // REQUIRES: `object` is part of the document.
  Origin OriginOf(const JsonValue& object, bool has_unknown) const;

 private:
  std::shared_ptr<const JsonValue> document_;
  KeepOrigin keep_;
  size_t unknown_fields_ = 0;
  std::string path_;
  std::string problem_;
};

bool ReadInteger(Reading& reading, const JsonValue& json, int64_t* out);
bool ReadNumber(Reading& reading, const JsonValue& json, double* out);
JsonValue WriteNumber(double number);

// Sorts the members of `object` as they stand in `old`. New members come last.
void KeepOrderOf(const JsonValue& old, JsonValue* object);

}  // namespace keelson::model
