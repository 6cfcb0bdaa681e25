// Reads a command line by the rules of Docker Compose.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "kvctl/compose/verbs.h"

namespace keelson::kvctl {

struct ComposeLine {
  const ComposeVerb* verb = nullptr;  // null if the line names none
  bool asks_for_help = false;
  // The same line for ParseFlags with FlagsOfComposeLine: each flag as --NAME=VALUE, then "--" and
  // the arguments.
  std::vector<std::string> words = {};
};

// `words` follow `compose`. InvalidArgument for an unknown or refused verb or flag, for a wrong
// value, and for a wrong number of arguments.
absl::StatusOr<ComposeLine> ReadComposeLine(const std::vector<std::string>& words);

// Returns the flags of `verb`, and those global flags that concern a verb.
std::vector<FlagSpec> FlagsOfComposeLine(const ComposeVerb& verb);

}  // namespace keelson::kvctl
