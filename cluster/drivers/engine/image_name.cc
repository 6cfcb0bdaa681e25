#include "cluster/drivers/engine/image_name.h"

#include <algorithm>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace keelson::engine {

ImageName ReadImageName(const std::string& text) {
  ImageName name;
  absl::string_view rest = text;
  if (const size_t at = rest.find('@'); at != absl::string_view::npos) {
    name.digest = std::string(rest.substr(at + 1));
    rest = rest.substr(0, at);
  }
  const size_t last = rest.rfind('/');
  const size_t colon = rest.find(':', last == absl::string_view::npos ? 0 : last);
  if (colon != absl::string_view::npos) {
    name.tag = std::string(rest.substr(colon + 1));
    rest = rest.substr(0, colon);
  } else if (name.digest.empty()) {
    name.tag = "latest";
  }
  const size_t slash = rest.find('/');
  const absl::string_view first = rest.substr(0, slash);
  const bool has_registry =
      slash != absl::string_view::npos &&
      (absl::StrContains(first, ".") || absl::StrContains(first, ":") || first == "localhost");
  name.registry = has_registry ? std::string(first) : "docker.io";
  if (name.registry == "index.docker.io") name.registry = "docker.io";
  if (name.registry == "docker.io") {
    if (has_registry) rest.remove_prefix(slash + 1);
    absl::ConsumePrefix(&rest, "library/");
  }
  name.repository = std::string(rest);
  return name;
}

bool IsImageName(const std::string& text) {
  const std::vector<absl::string_view> parts = absl::StrSplit(text, '/');
  return std::all_of(parts.begin(), parts.end(), [](absl::string_view part) {
    return !part.empty() && absl::ascii_isalnum(static_cast<unsigned char>(part[0])) &&
           part.find_first_not_of(
               "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
               "._-:@") == absl::string_view::npos;
  });
}

bool IsImageId(const std::string& text) {
  constexpr size_t kDigits = 64;
  absl::string_view digits = text;
  return absl::ConsumePrefix(&digits, "sha256:") && digits.size() == kDigits &&
         std::all_of(digits.begin(), digits.end(),
                     [](char c) { return absl::ascii_isxdigit(static_cast<unsigned char>(c)); });
}

}  // namespace keelson::engine
