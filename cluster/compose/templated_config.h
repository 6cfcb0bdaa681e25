// Reads a config with `x-template` (docs/applications/templates.md).
#pragma once

#include <string>

#include "cluster/compose/files.h"
#include "cluster/compose/project.h"
#include "cluster/model/discovery_spec.h"

namespace keelson::compose {

// Returns the config's `x-template`, or null if it is an ordinary config.
const JsonValue* TemplateOptionsOf(const Project& project, const std::string& config);

// `use` is an item of a service's `configs`, and `service` is its packed form.
absl::Status AddTemplatedConfig(const Project& project, Files& files, const JsonValue& use,
                                JsonValue* service);

}  // namespace keelson::compose
