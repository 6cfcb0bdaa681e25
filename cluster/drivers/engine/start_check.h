// Engines before Docker 25 drop the `start_interval` of a health check. These operations let the
// agent run the checks of the start period instead.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/drivers/engine/operation.h"

namespace keelson::engine {

struct StartCheck {
  std::vector<std::string> command = {};
  absl::Duration timeout = {};
  absl::Duration start_period = {};
};

// Yields the container's health check, including the parts that come from its image. Yields
// nothing if there is none, or if the engine has kept the start interval.
Operation<std::optional<StartCheck>> InspectStartCheck(const std::string& container);

// Starts a process of CreateExec, and does not wait for its end.
Operation<client::Done> StartDetachedExec(const std::string& exec);

}  // namespace keelson::engine
