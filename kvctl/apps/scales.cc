#include "kvctl/apps/scales.h"

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace keelson::kvctl {

absl::StatusOr<std::map<std::string, int64_t>> ParseScales(const std::vector<std::string>& words) {
  std::map<std::string, int64_t> scale;
  for (const std::string& word : words) {
    const size_t equals = word.find('=');
    int64_t number = 0;
    if (equals == std::string::npos || !absl::SimpleAtoi(word.substr(equals + 1), &number) ||
        number < 0) {
      return absl::InvalidArgumentError(
          absl::StrCat("\"", word, "\" is not of the form SERVICE=NUMBER"));
    }
    scale[word.substr(0, equals)] = number;
  }
  return scale;
}

}  // namespace keelson::kvctl
