#include "cluster/control/deploy/compose_rules.h"

#include "absl/strings/str_cat.h"

namespace keelson::control {
namespace {

bool HasSameHealthcheck(const model::Release* current, const std::string& name,
                        const model::ServiceSpec& spec) {
  if (current == nullptr) return false;
  const auto deployed = current->application.services.find(name);
  return deployed != current->application.services.end() &&
         deployed->second->healthcheck == spec.healthcheck;
}

}  // namespace

absl::Status CheckComposeRules(const model::ApplicationSpec& application,
                               const std::set<std::string>& selected,
                               const model::Release* current) {
  for (const auto& [name, spec] : application.services) {
    if (!selected.contains(name)) continue;
    for (const auto& [other, rival] : application.services) {
      if (spec->container_name.empty() || other == name ||
          rival->container_name != spec->container_name)
        continue;
      return absl::InvalidArgumentError(
          absl::StrCat("services.", name, ": container name \"", spec->container_name,
                       "\" is already in use by services.", other, "; rename one of them"));
    }
    const auto& check = spec->healthcheck;
    if (check && !check->disable && check->start_interval && !check->start_period &&
        !HasSameHealthcheck(current, name, *spec)) {
      return absl::InvalidArgumentError(
          absl::StrCat("services.", name,
                       ": healthcheck.start_interval requires healthcheck.start_period to be set"));
    }
  }
  return absl::OkStatus();
}

}  // namespace keelson::control
