#include "cluster/control/deploy/recreation.h"

#include <map>

#include "cluster/model/spec_hash.h"

namespace keelson::control {

std::set<std::string> NamedOrAll(const model::ApplicationSpec& application,
                                 const std::vector<std::string>& services) {
  std::set<std::string> names(services.begin(), services.end());
  if (!services.empty()) return names;
  for (const auto& [name, spec] : application.services) names.insert(name);
  return names;
}

void AddRestartedDependents(const model::ApplicationSpec& application,
                            const model::Release* current, std::set<std::string>* recreated) {
  if (current == nullptr) return;
  std::multimap<std::string, std::string> dependents;
  std::vector<std::string> replaced(recreated->begin(), recreated->end());
  for (const auto& [name, spec] : application.services) {
    const auto before = current->application.services.find(name);
    if (before == current->application.services.end()) continue;
    if (ContainerHash(*spec, application) != ContainerHash(*before->second, current->application)) {
      replaced.push_back(name);
      continue;
    }
    for (const auto& [other, dependency] : spec->depends_on) {
      if (dependency.restart) dependents.emplace(other, name);
    }
  }
  while (!replaced.empty()) {
    const auto [first, last] = dependents.equal_range(replaced.back());
    replaced.pop_back();
    for (auto at = first; at != last; ++at) {
      if (recreated->insert(at->second).second) replaced.push_back(at->second);
    }
  }
}

}  // namespace keelson::control
