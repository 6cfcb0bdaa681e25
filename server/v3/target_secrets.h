// What the records of backup targets allow: cluster/targets/README.md, "Who can open what".
#pragma once

#include <optional>
#include <string>

#include "server/api/rights.h"
#include "server/call/call.h"
#include "server/v3/secret_keys.h"

namespace keelson::storage {
class ReadView;
}

namespace keelson::server {

class Node;

// Whether a target, or a test of one, has a secret for `role` whose name begins with `name`.
bool IsTargetSecretFor(const std::string& role, const std::string& name,
                       const storage::ReadView& view);

// Returns the key of the secret `name`, sealed so that only the recovery file of `target` opens it.
std::optional<std::string> KeyForRecovery(const std::string& target, const std::string& name,
                                          const SecretKeys& keys, const storage::ReadView& view);

// Returns `usual`, except that a manager may take a snapshot while the cluster has a target.
Right RightWithTargets(Node& node, const CallContext& context, Right usual);

}  // namespace keelson::server
