// The steps of the scripts in contract/ that call a driver. README.md describes the scripts.
#pragma once

#include <string>
#include <vector>

#include "cluster/mirror/driver.h"

namespace keelson::drbd {

// The device that all scripts use.
mirror::Device ContractDevice();

// `words` is a verb with its arguments. `connect` takes LOCAL_IP PEER_IP SECRET [discard].
absl::Status RunVerb(mirror::Driver& driver, const std::vector<std::string>& words);

// Returns the facts that `expect` can name, such as "disk=up-to-date".
std::vector<std::string> FactsOf(const mirror::DeviceState& state);

}  // namespace keelson::drbd
