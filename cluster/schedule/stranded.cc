#include "cluster/schedule/stranded.h"

#include "absl/algorithm/container.h"
#include "cluster/model/inventory.h"
#include "cluster/schedule/mutants.h"

namespace keelson::schedule {
namespace {

// Containers that left an isolated host could no longer reach the ones that stay with the data.
bool KeepsDataOn(const model::ClusterView& cluster, const model::AppId& app,
                 const std::string& host) {
  return absl::c_any_of(cluster.TasksOn(host), [&](const auto* entry) {
    const std::optional<model::Allocation>& other = entry->second.allocation;
    if (!other || other->app() != app || other->slot.is_global()) return false;
    return absl::c_any_of(model::AllDataOf(cluster, *other),
                          [](const model::DataMount& mount) { return !mount.ephemeral; });
  });
}

}  // namespace

bool HasLostEngine(const model::HostView& host) {
  return host.live && host.info && host.info->conditions.engine &&
         host.info->conditions.engine->lasting;
}

bool IsStranded(const model::ClusterView& cluster, const model::HostView& host,
                const model::Allocation& allocation, const model::TaskStatus* status) {
  if (!host.live || !host.info || allocation.slot.is_global() || kMutantBrokenHostKeepsTasks)
    return false;
  if (HasLostEngine(host) && (status == nullptr || !status->running)) return true;
  const bool has_container = status != nullptr && !status->container.empty();
  if (model::HasFailed(host.info->conditions.disk) && !has_container) return true;
  const std::optional<model::Condition>& network = host.info->conditions.network;
  const bool is_cut_off =
      (host.isolation && host.isolation->lasting) || (network && network->lasting);
  return is_cut_off && !allocation.spec->networks.empty() &&
         !KeepsDataOn(cluster, allocation.app(), allocation.host);
}

}  // namespace keelson::schedule
