#include "cluster/control/service_selection.h"

#include <set>

#include "cluster/model/merge.h"

namespace keelson::control {
namespace {

void AddWithDependencies(const model::ApplicationSpec& spec, const std::string& service,
                         std::set<std::string>* selected) {
  const auto found = spec.services.find(service);
  if (found == spec.services.end() || !selected->insert(service).second) return;
  for (const auto& [other, dependency] : found->second->depends_on) {
    AddWithDependencies(spec, other, selected);
  }
}

}  // namespace

model::ApplicationSpec SelectServices(model::ApplicationSpec spec,
                                      const std::vector<std::string>& services,
                                      const model::Release* current) {
  if (services.empty()) return spec;
  std::set<std::string> selected;
  for (const std::string& service : services) AddWithDependencies(spec, service, &selected);
  std::erase_if(spec.services, [&](const auto& entry) { return !selected.contains(entry.first); });
  return current != nullptr ? model::AppendMissing(spec, current->application) : spec;
}

}  // namespace keelson::control
