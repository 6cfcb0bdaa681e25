// Runs the user's `dump`, `load` and `check` commands in a container. All functions block.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/backup/site.h"
#include "cluster/drivers/restic/repository.h"

namespace keelson::backup {

struct ContainerCommand {
  std::string name = {};  // For errors: "the check of shop_rows".
  std::string container = {};
  std::vector<std::string> words = {};
  std::optional<std::string> input_file = {};
  restic::Sink output = {};  // Without it, the output counts as messages.
  Cancelled cancelled = {};
};

// Succeeds only if the command exits with 0. `messages` gets its last ones.
absl::Status RunInContainer(const engine::Docker& docker, const ContainerCommand& command,
                            std::string* messages);

// Waits until the container's health check has a result, and then a while for a TCP port: database
// images first run a temporary server on a unix socket. Fails if the container exits.
absl::Status AwaitService(const engine::Docker& docker, const std::string& container,
                          const Cancelled& cancelled, std::string* messages);

}  // namespace keelson::backup
