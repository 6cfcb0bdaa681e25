#include "cluster/schedule/neighbours.h"

#include "absl/algorithm/container.h"
#include "base/glob.h"

namespace keelson::schedule {
namespace {

model::ServiceId NeighbourNamed(const model::AppId& app, const std::string& entry) {
  const size_t slash = entry.find('/');
  if (slash == std::string::npos) return {app, entry};
  return {model::AppId(entry.substr(0, slash)), entry.substr(slash + 1)};
}

absl::StatusOr<Glob> NeighbourPattern(const model::AppId& app, const std::string& entry) {
  return Glob::Parse(NeighbourNamed(app, entry).ToString());
}

std::set<model::ServiceId> ConflictsOf(const UsageIndex& usage, const model::ServiceId& self,
                                       const model::NeighbourSpec& rules) {
  std::set<model::ServiceId> conflicts;
  for (const std::string& entry : rules.apart) {
    const auto pattern = NeighbourPattern(self.app, entry);
    for (const auto& [other, replicas] : usage.replicas()) {
      if (pattern.ok() && pattern->Matches(other.ToString())) conflicts.insert(other);
    }
  }
  for (const auto& [rule, count] : usage.apart_rules()) {
    // The service's own rules are those of the new container.
    if (rule.first == self) continue;
    const auto pattern = NeighbourPattern(rule.first.app, rule.second);
    if (pattern.ok() && pattern->Matches(self.ToString())) conflicts.insert(rule.first);
  }
  return conflicts;
}

}  // namespace

std::map<size_t, std::string> NeighbourObjections(const UsageIndex& usage, const model::AppId& app,
                                                  const Service& service,
                                                  const std::vector<model::TaskId>& replaced) {
  const model::NeighbourSpec& rules = service.spec->neighbours;
  std::map<size_t, std::string> objections;
  if (rules.empty() && usage.apart_rules().empty()) return objections;
  const model::ServiceId self{app, service.name};
  for (const model::ServiceId& other : ConflictsOf(usage, self, rules)) {
    for (const auto& entry : usage.ReplicasOf(other.app, other.name)->hosts) {
      const auto leaves = [&](const auto& task) { return task.host == usage.NameOf(entry.first); };
      if (entry.second.count <= (other == self ? absl::c_count_if(replaced, leaves) : 0)) continue;
      objections.try_emplace(entry.first, "has " + other.ToString() + " (x-placement.apart)");
    }
  }
  for (const std::string& entry : rules.with) {
    const model::ServiceId other = NeighbourNamed(app, entry);
    const Replicas* const replicas = usage.ReplicasOf(other.app, other.name);
    for (size_t host = 0; host < usage.table().size(); ++host) {
      if (replicas != nullptr && replicas->hosts.contains(host)) continue;
      objections.try_emplace(host, "does not run " + other.ToString() + " (x-placement.with)");
    }
  }
  return objections;
}

bool HasLostNeighbour(const UsageIndex& usage, const model::AppId& app, const Service& service,
                      const std::string& host) {
  return absl::c_any_of(service.spec->neighbours.with, [&](const std::string& entry) {
    const model::ServiceId other = NeighbourNamed(app, entry);
    const Replicas* const replicas = usage.ReplicasOf(other.app, other.name);
    return replicas != nullptr && !replicas->hosts.contains(usage.NumberOf(host));
  });
}

}  // namespace keelson::schedule
