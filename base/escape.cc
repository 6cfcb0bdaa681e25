#include "base/escape.h"

#include <algorithm>
#include <cstdint>

#include "absl/strings/str_format.h"
#include "base/utf8.h"

namespace keelson {
namespace {

bool StartsWithC1(std::string_view text) {
  return text.size() >= 2 && text[0] == '\xc2' && (static_cast<uint8_t>(text[1]) & 0xe0) == 0x80;
}

std::string EscapeAllBut(std::string_view kept, std::string_view text) {
  std::string out;
  out.reserve(text.size());
  while (!text.empty()) {
    const char first = text[0];
    const size_t length = kept.find(first) != kept.npos ? 1 : PrintableLength(text);
    if (length > 0) {
      out += text.substr(0, length);
    } else if (first == '\n' || first == '\r' || first == '\t') {
      out += first == '\n' ? "\\n" : first == '\r' ? "\\r" : "\\t";
    } else {
      absl::StrAppendFormat(&out, "\\x%02x", static_cast<uint8_t>(first));
    }
    text.remove_prefix(std::max<size_t>(length, 1));
  }
  return out;
}

}  // namespace

size_t PrintableLength(std::string_view text) {
  if (text.empty() || static_cast<uint8_t>(text[0]) < 0x20 || text[0] == '\x7f') return 0;
  return StartsWithC1(text) ? 0 : Utf8Length(text);
}

std::string EscapeControls(std::string_view text) { return EscapeAllBut("", text); }

std::string EscapeMessage(std::string_view text) { return EscapeAllBut("\n\t", text); }

std::string EscapeJsonControls(std::string_view json) {
  std::string out;
  out.reserve(json.size());
  for (; !json.empty(); json.remove_prefix(1)) {
    const bool c1 = StartsWithC1(json);
    if (c1) json.remove_prefix(1);
    if (c1 || json[0] == '\x7f') {
      absl::StrAppendFormat(&out, "\\u%04x", static_cast<uint8_t>(json[0]));
    } else {
      out += json[0];
    }
  }
  return out;
}

}  // namespace keelson
