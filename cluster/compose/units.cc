#include "cluster/compose/units.h"

#include <algorithm>
#include <charconv>
#include <string>

#include "absl/strings/ascii.h"

namespace keelson::compose {
namespace {

constexpr double kTooMuch = 9.2e18;  // just what an int64_t has room for

// Reads a number from the front of `text`, of digits with at most one point.
std::optional<double> TakeNumber(std::string_view* text) {
  const size_t length = std::min(text->find_first_not_of("0123456789."), text->size());
  double number = 0;
  const char* const end = text->data() + length;
  const auto read = std::from_chars(text->data(), end, number, std::chars_format::fixed);
  if (length == 0 || read.ec != std::errc() || read.ptr != end) return std::nullopt;
  text->remove_prefix(length);
  return number;
}

struct Unit {
  std::string_view name;
  double size;
};

constexpr Unit kTimes[] = {{"ns", 1},       {"us", 1e3},     {"\xc2\xb5s", 1e3}, {"\xce\xbcs", 1e3},
                           {"ms", 1e6},     {"s", 1e9},      {"m", 60e9},        {"h", 3600e9},
                           {"d", 86'400e9}, {"w", 604'800e9}};

}  // namespace

std::optional<int64_t> ParseSize(std::string_view text) {
  auto number = TakeNumber(&text);
  if (!number) return std::nullopt;
  if (!text.empty() && text[0] == ' ') text.remove_prefix(1);
  std::string unit(text);
  absl::AsciiStrToLower(&unit);
  if (!unit.empty() && unit != "b") {
    constexpr std::string_view kUnits = "kmgtp";
    const size_t power = kUnits.find(unit[0]);
    const std::string rest = unit.substr(1);
    if (power == std::string_view::npos || (!rest.empty() && rest != "b" && rest != "ib")) {
      return std::nullopt;
    }
    for (size_t i = 0; i <= power; ++i) *number *= 1024;
  }
  if (*number > kTooMuch) return std::nullopt;
  return static_cast<int64_t>(*number);
}

std::optional<int64_t> ParseTime(std::string_view text) {
  if (text == "0") return 0;
  double total = 0;
  if (text.empty()) return std::nullopt;
  while (!text.empty()) {
    const auto number = TakeNumber(&text);
    if (!number) return std::nullopt;
    const std::string_view name = text.substr(0, text.find_first_of("0123456789."));
    const auto* const unit =
        std::find_if(std::begin(kTimes), std::end(kTimes),
                     [name](const Unit& candidate) { return candidate.name == name; });
    if (unit == std::end(kTimes)) return std::nullopt;
    total += *number * unit->size;
    text.remove_prefix(name.size());
  }
  if (total > kTooMuch) return std::nullopt;
  return static_cast<int64_t>(total);
}

std::optional<int64_t> ParseMode(std::string_view text) {
  int64_t mode = 0;
  if (text.starts_with("0o")) text.remove_prefix(2);
  const char* const end = text.data() + text.size();
  const auto read = std::from_chars(text.data(), end, mode, 8);
  if (text.empty() || read.ec != std::errc() || read.ptr != end || mode < 0) return std::nullopt;
  return mode;
}

}  // namespace keelson::compose
