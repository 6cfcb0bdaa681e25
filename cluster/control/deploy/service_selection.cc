#include "cluster/control/deploy/service_selection.h"

#include <map>
#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/numbers.h"
#include "cluster/compose/host_binding.h"
#include "cluster/control/apps/service_changes.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/model/merge.h"
#include "cluster/model/spec_hash.h"
#include "cluster/schedule/slots.h"

namespace keelson::control {
namespace {

// The scheduler would wait for ever for a dependency that is not deployed.
void DropAbsentDependencies(model::ApplicationSpec* application) {
  const auto is_absent = [application](const auto& dependency) {
    return !application->services.contains(dependency.first);
  };
  for (auto& [name, service] : application->services) {
    if (absl::c_none_of(service->depends_on, is_absent)) continue;
    model::ServiceSpec changed = *service;
    std::erase_if(changed.depends_on, is_absent);
    service = std::move(changed);
  }
}

// AppendMissing parses each port again, which loses the fact that its address came from a network.
model::ApplicationSpec WithMissingParts(const model::ApplicationSpec& spec,
                                        const model::ApplicationSpec& deployed) {
  model::ApplicationSpec merged = model::AppendMissing(spec, deployed);
  for (const auto& [name, service] : spec.services) {
    if (absl::c_none_of(service->ports, compose::HasAddressOfNetwork)) continue;
    model::ServiceSpec bound = *merged.services.at(name);
    bound.ports = service->ports;
    merged.services.at(name) = std::move(bound);
  }
  return merged;
}

// The allocation of a container that the store had lost, adopted or not. Null for other tasks.
const model::Allocation* OrphanOf(const model::Task& task) {
  if (task.allocation) return task.allocation->adopted ? &*task.allocation : nullptr;
  return task.status && task.status->orphan ? &*task.status->orphan : nullptr;
}

// Reads the count that schedule::HashesOf has written: "HASH~COUNT+OWNERS".
int64_t RenewalsOf(const model::Allocation& allocation) {
  const std::string own = allocation.document_hash.substr(0, allocation.document_hash.find('+'));
  const size_t mark = own.find('~');
  int64_t count = 0;
  return mark != std::string::npos && absl::SimpleAtoi(own.substr(mark + 1), &count) ? count : 0;
}

}  // namespace

std::set<std::string> SelectedServices(const model::ApplicationSpec& spec,
                                       const std::vector<std::string>& services,
                                       const DeployScope& scope) {
  using Reach = DeployScope::Reach;
  const ServiceNames named = NamedOrAll(spec, services);
  ServiceNames selected = WithDependencies(spec, named);
  std::erase_if(selected, [&](const std::string& name) {
    return scope.reach ==
           (named.contains(name) ? Reach::kOnlyDependencies : Reach::kWithoutDependencies);
  });
  return selected;
}

const model::Release* RestoredRelease(const model::ClusterView& view, const model::AppId& app) {
  using Step = model::RolloutStatus::Step;
  const auto found = view.apps().find(app);
  if (found == view.apps().end() || !found->second.desired || !found->second.status) return nullptr;
  const model::AppView& records = found->second;
  const model::RolloutStatus& status = *records.status;
  const bool is_back = status.step == Step::kRollingBack || status.step == Step::kRolledBack;
  if (!is_back || status.release != records.desired->release) return nullptr;
  const auto good = records.releases.find(status.good.value_or(0));
  return good != records.releases.end() ? &good->second : nullptr;
}

const model::Release* CurrentRelease(const model::ClusterView& view, const model::AppId& app) {
  const model::Release* const restored = RestoredRelease(view, app);
  return restored != nullptr ? restored : DesiredRelease(view, app);
}

model::ApplicationSpec SelectServices(model::ApplicationSpec spec,
                                      const std::vector<std::string>& services,
                                      const model::Release* current, const DeployScope& scope) {
  if (services.empty() && !scope.keep_deployed) return spec;
  const ServiceNames selected = SelectedServices(spec, services, scope);
  model::ApplicationSpec deployed;
  if (current != nullptr) deployed = current->application;
  std::erase_if(deployed.services, [&](const auto& entry) {
    const bool is_removed = services.empty() || scope.removed.contains(entry.first);
    return is_removed && !selected.contains(entry.first);
  });
  std::erase_if(spec.services, [&](const auto& entry) {
    return !selected.contains(entry.first) ||
           (scope.keep_deployed && deployed.services.contains(entry.first));
  });
  if (current != nullptr) spec = WithMissingParts(spec, deployed);
  DropAbsentDependencies(&spec);
  return spec;
}

std::set<std::string> ServicesToRecreate(const model::ApplicationSpec& spec,
                                         const std::vector<std::string>& services,
                                         bool force_recreate, const DeployScope& scope) {
  const ServiceNames named = NamedOrAll(spec, services);
  ServiceNames recreated = SelectedServices(spec, services, scope);
  std::erase_if(recreated, [&](const std::string& name) {
    return named.contains(name) ? !force_recreate : !scope.recreate_dependencies;
  });
  return recreated;
}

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

void RecoverRenewals(const model::ClusterView& view, const model::ApplicationSpec& application,
                     model::DesiredState* desired) {
  std::optional<schedule::ReleasePlan> plan;
  for (const auto* const entry : view.TasksOf(application.name)) {
    const model::Allocation* const orphan = OrphanOf(entry->second);
    if (orphan == nullptr || !application.services.contains(orphan->service())) continue;
    const std::string& service = orphan->service();
    const int64_t count = RenewalsOf(*orphan);
    if (count <= (desired->renewed.contains(service) ? desired->renewed.at(service) : 0)) continue;
    if (!plan) plan = schedule::MakePlan({.application = application});
    model::DesiredState raised;
    raised.renewed[service] = count;
    if (HashesOf(plan->services.at(service), raised).Match(*orphan))
      desired->renewed[service] = count;
  }
}

}  // namespace keelson::control
