// Encrypts the secrets of an application before it leaves this machine.
#pragma once

#include <map>
#include <string>

#include "absl/status/status.h"
#include "base/json_value.h"
#include "cluster/compose/pack.h"
#include "kvctl/cli/command.h"

namespace keelson::kvctl {

// Puts the encrypted secrets in the place of those in `package->files`, and their names into the
// application. Stores nothing.
absl::Status SealSecrets(const Invocation& invocation, compose::Package* package);

// Marks the mounts of secrets as encrypted, and gives them the names that `names` has for the
// SHA-256 of their contents.
void MountSealed(const std::map<std::string, std::string>& names, JsonValue* application);

}  // namespace keelson::kvctl
