// Reads the instances of a container from Registrator's variables and labels
// (docs/network/registry.md).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/drivers/engine/foreign_api.h"
#include "cluster/model/registry_records.h"

namespace keelson::discovery {

struct RegistratorOptions {
  std::string host = {};
  std::string host_address = {};
  std::optional<std::string> guest_address = {};  // In the network of an application.
  bool meta_variables = false;
};

// Returns no instance for a container without a service name. An error quotes no value.
absl::StatusOr<std::vector<model::ContainerInstance>> InstancesOf(
    const engine::ForeignContainer& container, const RegistratorOptions& options);

}  // namespace keelson::discovery
