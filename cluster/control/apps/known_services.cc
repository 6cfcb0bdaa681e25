#include "cluster/control/apps/known_services.h"

#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cluster/control/application_store.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/deploy/service_selection.h"

namespace keelson::control {

absl::Status CheckServicesExist(const model::ClusterView& view, const AppId& app,
                                const std::vector<std::string>& names) {
  std::set<std::string> known;
  for (const auto* const entry : view.TasksOf(app))
    known.insert(entry->second.slot()->service.name);
  if (const model::Release* const release = DesiredRelease(view, app)) {
    for (const auto& [name, spec] : release->application.services) known.insert(name);
    for (const auto& [name, job] : view.apps().at(app).jobs) known.insert(name);
  }
  if (const model::Release* const restored = RestoredRelease(view, app)) {
    for (const auto& [name, spec] : restored->application.services) known.insert(name);
  }
  for (const std::string& name : names) {
    if (known.contains(name)) continue;
    if (known.empty()) return NoSuchApplication(app);
    return Refused(absl::NotFoundError(absl::StrCat(app.str(), " has no service ", name,
                                                    "; it has ", absl::StrJoin(known, ", "))));
  }
  return absl::OkStatus();
}

}  // namespace keelson::control
