#include "cluster/control/app_ranges.h"

#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "cluster/model/ingress_records.h"
#include "cluster/model/mirror.h"
#include "cluster/model/move.h"
#include "cluster/model/ownership.h"

namespace keelson::control {
namespace {

using client::KeyRange;

// See AllocationId::New.
std::string PatternOfTaskIds(const model::AppId& app) {
  return absl::StrReplaceAll(app.str(), {{"\\", "\\\\"}, {"*", "\\*"}, {"?", "\\?"}}) + "-*";
}

}  // namespace

KeyRange TaskRange(const std::string& prefix, const model::AppId& app) {
  return KeyRange::Glob(absl::StrCat(prefix, "*/", PatternOfTaskIds(app)));
}

std::vector<KeyRange> RangesNamedBy(
    const std::vector<const model::ApplicationSpec*>& applications) {
  constexpr size_t kMaxNamesPerTable = 20;  // One request for the table is faster than more.
  std::map<std::string, std::set<std::string>> tables;
  for (const model::ApplicationSpec* const application : applications) {
    for (const auto& [name, spec] : application->services) {
      for (const model::PortSpec& port : spec->ports) {
        if (const auto id = PublishedOf(port))
          tables[cluster_keys::kPorts].insert(absl::StrCat(id->number, "/"));
      }
      for (const model::RouteSpec& route : spec->routes) {
        for (const char* const port : {"80/", "443/"}) tables[cluster_keys::kPorts].insert(port);
        for (const char* const table : {cluster_keys::kRoutes, cluster_keys::kCertificates})
          tables[table].insert({route.host, model::WildcardOver(route.host)});
        if (const auto target = RedirectTargetOf(route))
          tables[cluster_keys::kRoutes].insert({target->host, model::WildcardOver(target->host)});
      }
    }
  }
  std::vector<KeyRange> ranges;
  for (auto& [table, names] : tables) {
    if (names.size() > kMaxNamesPerTable) names = {""};
    for (const std::string& name : names) ranges.push_back(KeyRange::Prefix(table + name));
  }
  return ranges;
}

std::vector<KeyRange> RangesAround(const model::ClusterView& view, const model::AppId& app) {
  std::vector<const model::ApplicationSpec*> releases;
  if (const auto found = view.apps().find(app); found != view.apps().end()) {
    for (const auto& entry : found->second.releases) releases.push_back(&entry.second.application);
  }
  std::vector<KeyRange> ranges = RangesNamedBy(releases);
  // A volume's name does not show its owner, so all volumes are read.
  for (const char* const prefix : {cluster_keys::kSettings, cluster_keys::kSubnets,
                                   cluster_keys::kVolumes, model::Mirror::kKeys, model::Move::kKeys,
                                   model::Canary::kKeys, model::OwnershipState::kKeys})
    ranges.push_back(KeyRange::Prefix(prefix));
  const std::string states = "states/" + PatternOfTaskIds(app);
  for (const char* const pattern : {"*", "copies/**", "moves/**", states.c_str()})
    ranges.push_back(KeyRange::Glob(model::HostPrefix("*") + pattern));
  ranges.push_back(KeyRange::Key(cluster_keys::kScheduler));
  ranges.push_back(KeyRange::Key(model::KeyFor<model::Claims>({app.str()})));
  return ranges;
}

}  // namespace keelson::control
