// How a user names a machine: [NAME=][USER@]HOST[:PORT].
#pragma once

#include <optional>
#include <string>

#include "absl/status/statusor.h"

namespace keelson::setup {

struct Destination {
  std::string ssh = {};                  // As ssh takes it. It is never an option.
  std::optional<std::string> name = {};  // Of the host, instead of the machine's own.
};

absl::StatusOr<Destination> ParseDestination(const std::string& text);

// Whether it is one label of a domain name, in lower case.
bool IsHostName(const std::string& name);

}  // namespace keelson::setup
