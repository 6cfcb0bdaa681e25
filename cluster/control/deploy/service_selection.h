// Chooses the services that a deployment changes, and those that it recreates.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "cluster/model/cluster_view.h"

namespace keelson::control {

// What a deployment does with the services that it names, and with those around them.
struct DeployScope {
  enum class Reach { kWithDependencies, kWithoutDependencies, kOnlyDependencies };
  Reach reach = Reach::kWithDependencies;
  bool keep_deployed = false;          // a service that is already deployed does not change
  bool recreate_dependencies = false;  // as `force_recreate` does for the named services
  std::set<std::string> removed = {};  // deployed services to remove, unless they are selected
};

// Returns the services of `spec` that the deployment concerns. An empty list selects all.
std::set<std::string> SelectedServices(const model::ApplicationSpec& spec,
                                       const std::vector<std::string>& services,
                                       const DeployScope& scope);

// Returns the release that runs because the desired one has been rolled back, or null. A deployment
// takes its unselected services from that release, so that it does not repeat the failure.
const model::Release* RestoredRelease(const model::ClusterView& view, const model::AppId& app);
// Returns the restored release if there is one, or else the desired one, or null.
const model::Release* CurrentRelease(const model::ClusterView& view, const model::AppId& app);

// Takes the selected services from `spec`, and all other services from `current`, which may be
// null. With an empty list, no service of `current` remains that `spec` lacks.
model::ApplicationSpec SelectServices(model::ApplicationSpec spec,
                                      const std::vector<std::string>& services,
                                      const model::Release* current, const DeployScope& scope = {});

// Returns the services whose containers are replaced even without a change.
std::set<std::string> ServicesToRecreate(const model::ApplicationSpec& spec,
                                         const std::vector<std::string>& services,
                                         bool force_recreate, const DeployScope& scope);

// Returns `services`, or all services of `application` if the list is empty.
std::set<std::string> NamedOrAll(const model::ApplicationSpec& application,
                                 const std::vector<std::string>& services);

// Adds each service whose `depends_on` has `restart: true` for a service that is replaced, either
// because it is in `recreated` or because it differs from the release `current`, which may be null.
void AddRestartedDependents(const model::ApplicationSpec& application,
                            const model::Release* current, std::set<std::string>* recreated);

// A restored store has lost the forced recreations since its backup, but the hashes of the orphans
// count them. Raises `desired->renewed` wherever only that count would replace an orphan.
void RecoverRenewals(const model::ClusterView& view, const model::ApplicationSpec& application,
                     model::DesiredState* desired);

}  // namespace keelson::control
