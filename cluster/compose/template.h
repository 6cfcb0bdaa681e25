// Variables in texts: $NAME, ${NAME}, ${NAME:-default}, ${NAME-default}, ${NAME:+instead},
// ${NAME+instead}, ${NAME:?message}, ${NAME?message}, and $$ for a dollar sign.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace keelson::compose {

struct Lookup {
  // The text of a variable; null if it is not set.
  std::function<const std::string*(const std::string& name)> find = {};
  // Hears of a variable that was needed and is not set: "" stands in its place.
  std::function<void(const std::string& name)> missing = {};
  // How many bytes the texts may still grow to, all together: variables can double one another.
  size_t room = size_t{64} << 20;
};

// `text` with its variables put in. Defaults and messages may have variables, too. InvalidArgument
// for a variable that the text demands, and for a ${ that is not closed.
absl::StatusOr<std::string> Interpolate(std::string_view text, Lookup* lookup);

struct VariableUse {
  std::string name = {};
  std::string fallback = {};     // Of ${NAME:-fallback}.
  std::string replacement = {};  // Of ${NAME:+replacement}.
  bool is_required = false;
};

// Returns the variables of `text`, also those in defaults and messages.
std::vector<VariableUse> VariablesIn(std::string_view text);

}  // namespace keelson::compose
