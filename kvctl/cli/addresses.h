// Lists of addresses as people paste them.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace keelson::kvctl {

// The addresses in `texts`, the values of a flag: separated by commas, semicolons or blanks, alone
// or together in quotes or brackets; "HTTP://h:1" becomes "http://h:1".
std::vector<std::string> SplitAddresses(const std::vector<std::string>& texts);

// The same for members' client addresses. InvalidArgument with the right form for an IPv6 address
// without brackets; what else is wrong with them the client says.
absl::StatusOr<std::vector<std::string>> ReadEndpoints(const std::vector<std::string>& texts);

}  // namespace keelson::kvctl
