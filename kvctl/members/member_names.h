// Which member a command line means.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "kvctl/cli/command.h"

namespace keelson::kvctl {

// The member whose id or name is `text`. NotFound lists the members there are; InvalidArgument for
// a name that several have. An id that nobody has is returned without a name: the cluster knows
// better whether there is one.
absl::StatusOr<client::Member> FindMember(const Invocation& invocation, const std::string& text);

// "m1 (8e9e05c52164694d)", or the id alone before the member has a name.
std::string NameAndId(const client::Member& member);

// Asks a person who is there `question`; true if nobody is, or with --yes.
bool Agreed(const Invocation& invocation, const std::string& question);

}  // namespace keelson::kvctl
