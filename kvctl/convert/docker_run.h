// The options of `docker run` as the keys of a service. Crane's keys have the same names.
#pragma once

#include <string>
#include <vector>

#include "base/json_value.h"

namespace keelson::kvctl {

// `name` is the long name without dashes. Returns false if the option has no equivalent.
bool ApplyRunOption(const std::string& name, const std::string& value, JsonValue& service);

// `words` follow `docker run`. Returns the options that have no equivalent.
std::vector<std::string> ApplyRunCommand(std::vector<std::string> words, JsonValue& service);

}  // namespace keelson::kvctl
