#include "server/rpc/http2_rules.h"

#include <array>
#include <utility>

namespace keelson::server {
namespace {

// The classes of a byte. A text is in the classes that all its bytes are in.
constexpr unsigned kNoUpperCase = 1;
constexpr unsigned kFieldName = 2;    // a token of RFC 9110 in lower case
constexpr unsigned kFieldValue = 4;   // no control character but the tab
constexpr unsigned kPseudoValue = 8;  // printable ASCII without spaces

constexpr auto kByteClasses = [] {
  std::array<unsigned, 256> classes{};
  for (unsigned byte = 0; byte < classes.size(); ++byte) {
    if (byte < 'A' || byte > 'Z') classes[byte] |= kNoUpperCase;
    if (byte == '\t' || (byte >= 0x20 && byte != 0x7f)) classes[byte] |= kFieldValue;
    if (byte > 0x20 && byte < 0x7f) classes[byte] |= kPseudoValue;
  }
  for (const char c : std::string_view("abcdefghijklmnopqrstuvwxyz0123456789!#$%&'*+-.^_`|~")) {
    classes[static_cast<uint8_t>(c)] |= kFieldName;
  }
  return classes;
}();

bool IsInClass(std::string_view text, unsigned wanted) {
  for (const char c : text) wanted &= kByteClasses[static_cast<uint8_t>(c)];
  return wanted != 0;
}

bool IsConnectionSpecific(std::string_view name) {
  return name == "connection" || name == "keep-alive" || name == "proxy-connection" ||
         name == "transfer-encoding" || name == "upgrade";
}

}  // namespace

Http2Rules::Verdict Http2Rules::OnField(std::string_view name, std::string_view value) {
  if (!name.empty() && name[0] == ':') {
    return OnPseudo(name, value) ? Verdict::kTake : Verdict::kMalformed;
  }
  fields_begun_ = true;
  const bool good = !name.empty() && IsInClass(name, kFieldName);
  if (!good && !IsInClass(name, kNoUpperCase)) return Verdict::kMalformed;
  if (IsConnectionSpecific(name) || (name == "te" && value != "trailers")) {
    return Verdict::kMalformed;
  }
  if (name == "content-length") {
    return OnContentLength(value) ? Verdict::kTake : Verdict::kMalformed;
  }
  return good && IsInClass(value, kFieldValue) ? Verdict::kTake : Verdict::kDrop;
}

bool Http2Rules::OnPseudo(std::string_view name, std::string_view value) {
  if (fields_begun_) return false;
  if (name == ":authority")
    return !std::exchange(authority_, true) && IsInClass(value, kFieldValue);
  if (value.empty() || !IsInClass(value, kPseudoValue)) return false;
  if (name == ":method") return !std::exchange(method_, true);
  if (name == ":scheme") return !std::exchange(scheme_, true);
  if (name == ":path") return !std::exchange(path_, true) && (value[0] == '/' || value == "*");
  return false;
}

bool Http2Rules::OnContentLength(std::string_view value) {
  constexpr size_t kMostDigits = 18;  // fits 64 bits
  if (length_ || value.empty() || value.size() > kMostDigits) return false;
  uint64_t length = 0;
  for (const char c : value) {
    if (c < '0' || c > '9') return false;
    length = 10 * length + static_cast<uint64_t>(c - '0');
  }
  length_ = length;
  return true;
}

bool Http2Rules::IsComplete() const { return method_ && scheme_ && path_; }

bool Http2Rules::IsGoodTrailer(std::string_view name) {
  return !name.empty() && name[0] != ':' && IsInClass(name, kNoUpperCase) &&
         !IsConnectionSpecific(name) && name != "content-length";
}

bool Http2Rules::OnBody(uint64_t bytes) {
  received_ += bytes;
  return !length_ || received_ <= *length_;
}

}  // namespace keelson::server
