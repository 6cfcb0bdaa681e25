#include "cluster/control/deploy/one_offs.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "cluster/control/apps/service_changes.h"
#include "cluster/control/deploy/service_selection.h"
#include "cluster/model/backup_coverage.h"
#include "cluster/schedule/slots.h"
#include "cluster/schedule/update_policy.h"

namespace keelson::control {
namespace {

// The services whose containers all have the version in `application`, and run or have completed.
std::set<std::string> ServicesThatHaveRun(const model::ClusterView& view,
                                          const StoredApplication& stored,
                                          const model::ApplicationSpec& application) {
  const schedule::ReleasePlan plan = schedule::MakePlan({.application = application});
  model::DesiredState desired = stored.desired.value_or(model::DesiredState());
  RecoverRenewals(view, application, &desired);
  std::set<std::string> names, others;
  for (const auto* const entry : view.TasksOf(application.name)) {
    const model::Task& task = entry->second;
    if (!task.allocation || !plan.services.contains(task.allocation->service())) continue;
    const std::string& service = task.allocation->service();
    const model::Phase phase = task.status ? task.status->phase : model::Phase::kPreparing;
    // A stopped container no longer reports that it had completed.
    const bool has_run =
        phase == model::Phase::kComplete ||
        (phase == model::Phase::kRunning && !task.status->failing()) ||
        (task.allocation->stopped && task.allocation->release <= stored.status.good.value_or(0));
    const bool matches = HashesOf(plan.services.at(service), desired).Match(*task.allocation);
    (has_run && matches ? names : others).insert(service);
  }
  std::erase_if(names, [&others](const std::string& name) { return others.contains(name); });
  return names;
}

template <typename Predicate>
bool HasServiceThat(const model::ApplicationSpec& application, Predicate predicate) {
  return absl::c_any_of(application.services,
                        [&](const auto& one) { return predicate(*one.second); });
}

bool IsAwaitedToComplete(const model::ApplicationSpec& application, const std::string& name) {
  return HasServiceThat(application, [&name](const model::ServiceSpec& spec) {
    const auto found = spec.depends_on.find(name);
    return found != spec.depends_on.end() &&
           found->second.condition == model::Dependency::Condition::kCompleted;
  });
}

bool LendsItsContainer(const model::ApplicationSpec& application, const std::string& name) {
  return HasServiceThat(application, [&name](const model::ServiceSpec& spec) {
    return absl::c_linear_search(NamespaceOwnersOf(spec), name);
  });
}

// Fails if the service needs the container of one that `restored` lacks.
bool TakeService(const model::ApplicationSpec& source, const std::string& name,
                 model::ApplicationSpec* restored) {
  const model::ServiceSpec& spec = *source.services.at(name);
  const auto exists = [restored](const auto& owner) { return restored->services.contains(owner); };
  if (!absl::c_all_of(NamespaceOwnersOf(spec), exists)) return false;
  restored->services[name] = source.services.at(name);
  for (const auto& [key, network] : NetworksOf(spec, source))
    restored->networks.emplace(key, network);
  for (const auto& [key, volume] : VolumesOf(spec, source)) restored->volumes.emplace(key, volume);
  return true;
}

// A service that stays drops its dependencies, which could form a circle with the restored ones.
void DropDependencies(const std::set<std::string>& kept, const model::ApplicationSpec& earlier,
                      model::ApplicationSpec* restored) {
  for (auto& [name, service] : restored->services) {
    const bool stays = kept.contains(name);
    const model::ServiceSpec& before = *earlier.services.at(name);
    model::ServiceSpec changed = *service;
    const auto is_void = [&](const auto& one) {
      return !restored->services.contains(one.first) ||
             (stays && !before.depends_on.contains(one.first));
    };
    if (std::erase_if(changed.depends_on, is_void) > 0) service = std::move(changed);
  }
}

// Whether the service or one of its dependencies has the volume.
bool ReachesVolume(const model::ApplicationSpec& application, const std::string& service,
                   const model::BackupResult& restored) {
  return absl::c_any_of(WithDependencies(application, {service}), [&](const std::string& name) {
    return name == restored.backup.record.owner.service.name ||
           VolumesOf(*application.services.at(name), application).contains(restored.volume);
  });
}

}  // namespace

std::vector<std::string> SpareOneOffs(const model::ClusterView& view,
                                      const StoredApplication& stored,
                                      model::ApplicationSpec* restored) {
  const model::Release* const active = stored.ActiveRelease();
  if (active == nullptr) return {};
  const model::ApplicationSpec earlier = *restored;
  const model::ApplicationSpec& present = active->application;
  const std::set<std::string> unchanged = ServicesThatHaveRun(view, stored, earlier);
  const std::set<std::string> updated = ServicesThatHaveRun(view, stored, present);
  std::set<std::string> kept;
  std::vector<std::string> notes;
  for (const auto& [name, spec] : earlier.services) {
    if (unchanged.contains(name)) continue;
    const bool is_present = present.services.contains(name);
    if (is_present && (*present.services.at(name) == *spec ||
                       schedule::AsksForRollback(*present.services.at(name))))
      continue;
    // A server whose new version exits with 0 by mistake has completed too, but must return.
    const bool is_one_off =
        IsAwaitedToComplete(earlier, name) || stored.status.one_offs.contains(name);
    if (!is_one_off || schedule::AsksForRollback(*spec) || LendsItsContainer(earlier, name))
      continue;
    if (updated.contains(name) && TakeService(present, name, restored)) {
      kept.insert(name);
      notes.push_back(absl::StrCat(name, " stays on release ", active->number,
                                   ", because that version has run"));
    } else {
      restored->services.erase(name);
      notes.push_back(name + " is left out, so that its earlier version does not run again");
    }
  }
  DropDependencies(kept, earlier, restored);
  return notes;
}

std::vector<std::string> WarnOfUndoneOneOffs(const model::ClusterView& view,
                                             const model::AppId& app,
                                             const std::vector<model::BackupResult>& restored) {
  const model::Release* const release = ActiveRelease(view, app);
  if (release == nullptr) return {};
  std::set<std::string> warnings;
  for (const auto* const entry : view.TasksOf(app)) {
    const model::Task& task = entry->second;
    if (!task.allocation || task.allocation->is_job() || !task.status ||
        task.status->phase != model::Phase::kComplete)
      continue;
    const std::string& name = task.allocation->service();
    const model::Millis began = std::max(task.allocation->since, task.allocation->restarted);
    const auto is_undone = [&](const model::BackupResult& one) {
      return one.backup.time < std::max(began, task.status->since) &&
             ReachesVolume(release->application, name, one);
    };
    if (absl::c_none_of(restored, is_undone)) continue;
    warnings.insert(absl::StrCat("Warning: the restored data may lack what ", name, " has done. ",
                                 "`kvctl restart -p ", app.str(), " ", name, "` runs it again."));
  }
  return {warnings.begin(), warnings.end()};
}

}  // namespace keelson::control
