// The registry in the forms that other programs read.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "cluster/model/registry_records.h"
#include "cluster/registry/catalog.h"

namespace keelson::registry {

// An export of the healthy instances as keys.
struct Layout {
  const char* name;
  const char* usual_prefix;
  std::optional<std::string> model::RegistrySetting::*prefix;
  const char* root;  // The keys of the export begin with the prefix and this text.
  std::string (*value_of)(const Address& address);

  std::map<std::string, std::string> KeysOf(const Catalog& catalog, const std::string& at) const;
};
extern const Layout kLayouts[2];

// With permissions on, the scheduler leader can write an export only below this prefix.
inline constexpr char kOwnExports[] = "/keelson/places/_derived/export";

// This prefix and an exported key make the key that marks it as the export's own.
inline constexpr char kExportMarks[] = "/keelson/places/_derived/written";

// Whether an export at the prefix leaves the cluster's records alone.
bool IsExportPrefix(const std::string& prefix);

// The response for Prometheus' `http_sd_configs`. It has unhealthy instances too, so that they
// appear as down and do not vanish.
std::string PrometheusTargets(const Catalog& catalog, const std::optional<Selector>& selector);

// {"instances": [...]}
std::string InstancesJson(const Catalog& catalog, const std::optional<Selector>& selector);

}  // namespace keelson::registry
