// Parses the numbers of replicas on a command line.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace keelson::kvctl {

// Each word has the form "web=3". InvalidArgument names the first word that does not.
absl::StatusOr<std::map<std::string, int64_t>> ParseScales(const std::vector<std::string>& words);

}  // namespace keelson::kvctl
