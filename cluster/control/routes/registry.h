// Use cases of the service registry.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "cluster/control/context.h"
#include "cluster/model/cluster_view.h"
#include "cluster/model/registry_records.h"

namespace keelson::control {

// Refuses a template with a mistake, and keys that an older agent of the cluster would ignore.
absl::Status CheckDiscoveryKeys(const model::ClusterView& view,
                                const model::ApplicationSpec& application);

struct RegistryChange {
  // By layout: "on", "off" or a prefix.
  std::map<std::string, std::string> exports = {};
  std::optional<bool> meta_variables = {};
};

// Yields the setting once the exports have all instances. Deletes the keys of an export that ends.
Future<model::RegistrySetting> ConfigureRegistry(const Context& context, RegistryChange change,
                                                 bool has_permissions);

}  // namespace keelson::control
