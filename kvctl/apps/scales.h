// How many containers services are to have, as people type it.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace keelson::kvctl {

// "web=3" for each. InvalidArgument names the word.
absl::StatusOr<std::map<std::string, int64_t>> ParseScales(const std::vector<std::string>& words);

}  // namespace keelson::kvctl
