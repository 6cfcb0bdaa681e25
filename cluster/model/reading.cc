#include "cluster/model/reading.h"

#include <algorithm>
#include <cmath>
#include <map>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/view.h"

namespace keelson::model {

// The message shows no value, since values can be secrets.
bool Reading::Expected(std::string_view what, const JsonValue& found) {
  constexpr const char* kKinds[] = {"null",        "true or false", "this number",
                                    "this string", "a list",        "an object"};
  problem_ =
      absl::StrCat("must be ", ToAbsl(what), ", not ", kKinds[static_cast<size_t>(found.kind)]);
  return false;
}

bool Reading::Missing(std::string_view field) {
  problem_ = "is missing";
  return FailedIn(field);
}

bool Reading::FailedIn(std::string_view field) {
  path_ = absl::StrCat(ToAbsl(field), path_.empty() ? "" : ".", path_);
  return false;
}

void Reading::ForgetProblem() {
  path_.clear();
  problem_.clear();
}

absl::Status Reading::problem() const {
  return absl::DataLossError(absl::StrCat(path_.empty() ? "the value" : path_, " ", problem_));
}

Origin Reading::OriginOf(const JsonValue& object, bool has_unknown) const {
  if (keep_ == KeepOrigin::kIfUnknown && !has_unknown) return {};
  return {std::shared_ptr<const JsonValue>(document_, &object)};
}

bool ReadNumber(Reading& reading, const JsonValue& json, double* out) {
  const bool good = json.kind == JsonValue::Kind::kNumber && absl::SimpleAtod(json.text, out);
  return good || reading.Expected("a number", json);
}

// Released versions stored numbers of any size. One that does not fit is clamped.
bool ReadInteger(Reading& reading, const JsonValue& json, int64_t* out) {
  constexpr double kLimit = 9e18;
  if (json.kind == JsonValue::Kind::kNumber && absl::SimpleAtoi(json.text, out)) return true;
  double number = 0;
  if (!ReadNumber(reading, json, &number)) return false;
  if (std::trunc(number) != number) return reading.Expected("a whole number", json);
  *out = static_cast<int64_t>(std::clamp(number, -kLimit, kLimit));
  return true;
}

JsonValue WriteNumber(double number) {
  constexpr double kLimit = 1e18;
  std::string text = absl::StrFormat("%.6f", std::clamp(number, -kLimit, kLimit));
  text.erase(text.find_last_not_of('0') + 1);
  if (text.back() == '.') text.pop_back();
  return {.kind = JsonValue::Kind::kNumber, .text = std::move(text)};
}

void KeepOrderOf(const JsonValue& old, JsonValue* object) {
  std::map<std::string_view, size_t> positions;
  for (const auto& [name, member] : old.members) positions.emplace(name, positions.size());
  const auto position = [&positions](const std::string& name) {
    const auto found = positions.find(name);
    return found != positions.end() ? found->second : positions.size();
  };
  std::stable_sort(
      object->members.begin(), object->members.end(),
      [&](const auto& a, const auto& b) { return position(a.first) < position(b.first); });
}

}  // namespace keelson::model
