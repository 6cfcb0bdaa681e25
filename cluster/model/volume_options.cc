#include "cluster/model/volume_options.h"

#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/crc32c.h"

namespace keelson::model {

std::string OptionsDigestOf(const VolumeSpec& volume) {
  std::string driver(volume.driver.empty() ? "local" : absl::StripSuffix(volume.driver, ":latest"));
  if (driver != "local" || volume.driver_opts.empty()) return driver;
  std::set<std::string> words;
  for (const auto& [name, value] : volume.driver_opts) {
    for (const absl::string_view word : absl::StrSplit(value, ',')) {
      const bool is_credential =
          name == "o" && (absl::StartsWith(word, "pass") || absl::StartsWith(word, "secret") ||
                          absl::StartsWith(word, "user"));
      if (!is_credential) words.insert(absl::StrCat(name, "=", absl::StripSuffix(word, "/")));
    }
  }
  return absl::StrCat(absl::Hex(Crc32c(absl::StrJoin(words, ",")), absl::kZeroPad8));
}

}  // namespace keelson::model
