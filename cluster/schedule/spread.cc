#include "cluster/schedule/spread.h"

#include <algorithm>
#include <limits>
#include <map>
#include <string>

#include "absl/strings/str_cat.h"
#include "cluster/schedule/eligible.h"

namespace keelson::schedule {

void PreferLeastUsedValues(const UsageIndex& usage, const model::AppId& app, const Service& service,
                           const std::vector<model::TaskId>& replaced,
                           HostTable::Penalties* penalties) {
  const Replicas* const replicas = usage.ReplicasOf(app, service.name);
  const auto& preferences = service.spec->deploy.placement.preferences;
  if (replicas == nullptr || preferences.empty()) return;
  const Capacity need = Capacity::Needed(service.cpus, service.memory);
  const auto competes = [&](size_t host) {
    return (*penalties)[host] < HostTable::kLast && usage.table().HasCapacity(host, need);
  };
  // A host's group has its values of all preferences so far, such as a zone and a rack.
  std::vector<std::string> groups(usage.table().size());
  for (const model::PlacementPreference& preference : preferences) {
    std::map<std::string, int64_t> counts;
    for (size_t host = 0; host < groups.size(); ++host) {
      const model::HostView& view = usage.ViewOf(host);
      absl::StrAppend(&groups[host], "\n",
                      AttributeOf(usage.NameOf(host), view, preference.spread));
      const auto here = replicas->hosts.find(host);
      if (!view.live || here == replicas->hosts.end()) continue;
      const auto leaves = [&](const model::TaskId& id) { return id.host == usage.NameOf(host); };
      counts[groups[host]] +=
          here->second.count - std::count_if(replaced.begin(), replaced.end(), leaves);
    }
    int64_t fewest = std::numeric_limits<int64_t>::max();
    for (size_t host = 0; host < groups.size(); ++host) {
      if (competes(host)) fewest = std::min(fewest, counts[groups[host]]);
    }
    for (size_t host = 0; host < groups.size(); ++host) {
      if (competes(host) && counts[groups[host]] > fewest) (*penalties)[host] += HostTable::kLast;
    }
  }
}

}  // namespace keelson::schedule
