#include "base/yaml_scalar.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <initializer_list>
#include <iterator>

#include "absl/strings/ascii.h"

namespace keelson {
namespace {

bool IsOneOf(std::string_view text, std::initializer_list<std::string_view> words) {
  return std::find(words.begin(), words.end(), text) != words.end();
}

std::string WithoutUnderscores(std::string_view text) {
  std::string plain(text);
  std::erase(plain, '_');
  return plain;
}

// Takes the prefix that tells the base of `digits`.
int TakeBase(std::string_view* digits) {
  if (digits->size() < 2 || digits->front() != '0') return 10;
  const char mark = absl::ascii_tolower(static_cast<unsigned char>((*digits)[1]));
  if (mark == 'x' || mark == 'b' || mark == 'o') {
    digits->remove_prefix(2);
    return mark == 'x' ? 16 : mark == 'b' ? 2 : 8;
  }
  digits->remove_prefix(1);
  return 8;
}

size_t CountDigits(std::string_view text) {
  return std::min(text.find_first_not_of("0123456789"), text.size());
}

// [-+]? with digits before or behind a point, and perhaps an exponent.
bool LooksLikeFloat(std::string_view text) {
  if (!text.empty() && (text[0] == '-' || text[0] == '+')) text.remove_prefix(1);
  const size_t before = CountDigits(text);
  text.remove_prefix(before);
  size_t behind = 0;
  if (!text.empty() && text[0] == '.') {
    text.remove_prefix(1);
    behind = CountDigits(text);
    text.remove_prefix(behind);
  }
  if (before + behind == 0) return false;
  if (text.empty()) return true;
  if (text[0] != 'e' && text[0] != 'E') return false;
  text.remove_prefix(1);
  if (!text.empty() && (text[0] == '-' || text[0] == '+')) text.remove_prefix(1);
  return !text.empty() && CountDigits(text) == text.size();
}

// The shortest text that means `number`; large and tiny ones with an exponent, as Go prints them.
std::string FloatText(double number) {
  constexpr int kLargestPlain = 6;
  char buffer[64];
  const auto short_form =
      std::to_chars(std::begin(buffer), std::end(buffer), number, std::chars_format::scientific);
  std::string scientific(buffer, short_form.ptr);
  const int exponent = std::stoi(scientific.substr(scientific.find('e') + 1));
  if (number != 0 && (exponent < -4 || exponent >= kLargestPlain)) return scientific;
  const auto plain =
      std::to_chars(std::begin(buffer), std::end(buffer), number, std::chars_format::fixed);
  return {buffer, plain.ptr};
}

}  // namespace

std::optional<std::string> WholeNumber(std::string_view text) {
  const std::string plain = WithoutUnderscores(text);
  std::string_view digits = plain;
  const bool negative = !digits.empty() && digits[0] == '-';
  if (!digits.empty() && (negative || digits[0] == '+')) digits.remove_prefix(1);
  const int base = TakeBase(&digits);
  uint64_t value = 0;
  const char* const end = digits.data() + digits.size();
  const auto read = std::from_chars(digits.data(), end, value, base);
  if (digits.empty() || read.ec != std::errc() || read.ptr != end) return std::nullopt;
  constexpr uint64_t kLeast = uint64_t{1} << 63;
  if (negative && value > kLeast) return std::nullopt;
  return (negative && value > 0 ? "-" : "") + std::to_string(value);
}

std::optional<std::string> AnyNumber(std::string_view text) {
  if (auto whole = WholeNumber(text)) return whole;
  std::string plain = WithoutUnderscores(text);
  if (!LooksLikeFloat(plain)) return std::nullopt;
  if (plain[0] == '+') plain.erase(0, 1);
  double number = 0;
  const char* const end = plain.data() + plain.size();
  const auto read = std::from_chars(plain.data(), end, number);
  if (read.ec != std::errc() || read.ptr != end || !std::isfinite(number)) return std::nullopt;
  return FloatText(number);
}

YamlNode::Kind KindOfPlain(std::string_view text) {
  if (IsOneOf(text, {"", "~", "null", "Null", "NULL"})) return YamlNode::Kind::kNull;
  if (IsOneOf(text, {"true", "True", "TRUE", "false", "False", "FALSE"})) {
    return YamlNode::Kind::kBool;
  }
  if (text.find_first_of("+-.0123456789") != 0) return YamlNode::Kind::kText;
  if (WholeNumber(text)) return YamlNode::Kind::kInt;
  return AnyNumber(text) ? YamlNode::Kind::kFloat : YamlNode::Kind::kText;
}

}  // namespace keelson
