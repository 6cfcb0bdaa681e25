// Applications whose containers must all run on one host.
#pragma once

#include <optional>
#include <string>

#include "cluster/model/application.h"
#include "cluster/schedule/service.h"

namespace keelson::schedule {

// Returns a network of `application` that has a subnet or a fixed address. Such a network exists on
// one host, and the whole application runs there.
std::optional<std::string> SingleHostNetworkOf(const model::ApplicationSpec& application);

// All services of `application` as one, to find a host with capacity for them together.
Service WholeOf(const model::ApplicationSpec& application);

}  // namespace keelson::schedule
