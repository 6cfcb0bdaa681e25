// The application that the compose files of a command make, for `plan` and `up`.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "cluster/compose/pack.h"
#include "kvctl/cli/command.h"

namespace keelson::kvctl {

struct NamedPackage {
  std::string name = {};  // of the application
  compose::Package package = {};
};

// Tells on stderr what its user has to know. The failure is what is wrong with the files.
absl::StatusOr<NamedPackage> LoadPackage(const Invocation& invocation);

// Leaves of `application` the services that `names` names, and what they depend on; the others stay
// as `stored` has them, which may be null. Without names it is the whole.
JsonValue OnlyNamed(const JsonValue& application, const std::vector<std::string>& names,
                    const JsonValue* stored);

}  // namespace keelson::kvctl
