// Adds the services of one file to a conversion. An error begins with the line, if it has one.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "kvctl/convert/conversion.h"

namespace keelson::kvctl {

// The name of the file is that of the unit. A template without an instance counts as instance 1.
absl::Status ConvertFleetUnit(const std::string& path, const std::string& text,
                              Conversion& conversion);

// Accepts the formats of Crane 1 to 3, as YAML or JSON.
absl::Status ConvertCraneFile(const std::string& path, const std::string& text,
                              Conversion& conversion);

}  // namespace keelson::kvctl
