#include "cluster/control/apps/service_changes.h"

#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/deploy/service_selection.h"
#include "cluster/control/volumes/volumes.h"
#include "cluster/model/deleted_volume.h"
#include "cluster/model/spec_hash.h"
#include "cluster/model/volume_options.h"

namespace keelson::control {
namespace {

using ServicesEdit = std::function<void(const model::ApplicationSpec&, model::DesiredState*)>;

// These edits do not depend on what another user has changed, so a conflict only repeats them.
Future<Rollout> EditServices(const Context& context, AppId app, ServicesEdit edit) {
  constexpr int kMaxAttempts = 5;
  const DesiredStateEdit apply = [&edit](model::DesiredState& desired,
                                         const StoredApplication& stored) {
    if (stored.DesiredRelease() != nullptr) edit(stored.DesiredRelease()->application, &desired);
  };
  for (int attempt = 1;; ++attempt) {
    KEELSON_AWAIT_RESULT(rollout, EditDesiredState(context, app, apply));
    if (!absl::IsAborted(rollout.status()) || attempt == kMaxAttempts) co_return rollout;
  }
}

// This begins no new attempt, which would remove the containers that have failed, with their logs.
Future<Rollout> RequestStop(const Context& context, const ServiceSelection& selection) {
  return EditServices(context, selection.app,
                      [selection](const auto& application, model::DesiredState* desired) {
                        SetStopped(application, selection.services, true, desired);
                        desired->stop_timeout = selection.stop_timeout;
                      });
}

// Returns those of `services` on which none of the others depends.
ServiceNames LastToStart(const model::ApplicationSpec& application, const ServiceNames& services) {
  ServiceNames last = services;
  for (const std::string& name : services) {
    for (const auto& [other, dependency] : application.services.at(name)->depends_on) {
      last.erase(other);
    }
  }
  // Services that were deployed one by one can form a cycle.
  return last.empty() ? services : last;
}

bool IsKillSignal(const std::string& signal) {
  const std::string name = absl::AsciiStrToUpper(signal);
  return name == "SIGKILL" || name == "KILL" || name == "9";
}

// The allocation's hash is that of its spec, followed by the number of forced replacements.
bool AwaitsReplacement(const Container& container, const model::ApplicationSpec& application) {
  const std::optional<std::string>& hash = container.allocation.container_hash;
  const model::ServiceSpec& spec = *application.services.at(container.service);
  return container.has_successor || (hash && !hash->starts_with(ContainerHash(spec, application)));
}

// The scheduler removes no such orphan before the next attempt (schedule/adoption.h).
bool HasHeldOrphan(const model::ClusterView& view, const ServiceSelection& selection,
                   const model::DesiredState& desired) {
  const model::Adoption held{model::Adoption::Kind::kAtDesiredState, desired.release,
                             desired.attempt};
  return absl::c_any_of(view.TasksOf(selection.app), [&](const auto* entry) {
    const std::optional<model::Allocation>& allocation = entry->second.allocation;
    return allocation && allocation->adopted == held &&
           selection.services.contains(allocation->service());
  });
}

bool IsRedefined(const model::VolumeSpec& before, const model::VolumeSpec& now) {
  return !before.external && !now.external &&
         (before.labels != now.labels || OptionsDigestOf(before) != OptionsDigestOf(now));
}

std::vector<VolumeCopy> VolumesOfServices(const model::ClusterView& view,
                                          const ServiceSelection& selection,
                                          VolumesToRemove which) {
  const model::Release* const release = DesiredRelease(view, selection.app);
  if (release == nullptr || which == VolumesToRemove::kNone) return {};
  const model::ApplicationSpec& application = release->application;
  std::set<std::string> named;
  for (const auto& [name, spec] : application.services) {
    if (which != VolumesToRemove::kAlsoNamed || !selection.services.contains(name)) continue;
    for (const auto& [volume, details] : model::VolumesOf(*spec, application)) named.insert(volume);
  }
  const auto is_selected = [&selection](const ServiceId& service) {
    return service.app == selection.app && selection.services.contains(service.name);
  };
  std::vector<VolumeCopy> copies = VolumesOwnedBy(view, selection.app, application);
  std::erase_if(copies, [&](const VolumeCopy& copy) {
    if (!absl::c_all_of(copy.users, is_selected)) return true;
    if (application.volumes.contains(copy.name)) return !named.contains(copy.name);
    return !copy.record || !is_selected(copy.record->owner.service);
  });
  return copies;
}

}  // namespace

ServiceNames NamesOfServices(const model::ApplicationSpec& application) {
  ServiceNames names;
  for (const auto& [name, spec] : application.services) names.insert(name);
  return names;
}

ServiceNames WithDependencies(const model::ApplicationSpec& application,
                              const ServiceNames& services) {
  ServiceNames found;
  for (std::vector<std::string> next(services.begin(), services.end()); !next.empty();) {
    const auto service = application.services.find(next.back());
    next.pop_back();
    if (service == application.services.end() || !found.insert(service->first).second) continue;
    for (const auto& [other, dependency] : service->second->depends_on) next.push_back(other);
  }
  return found;
}

ServiceNames WithDependents(const model::ApplicationSpec& application, ServiceNames services,
                            Dependents which) {
  for (size_t before = 0; std::exchange(before, services.size()) != services.size();) {
    for (const auto& [name, spec] : application.services) {
      for (const auto& [other, dependency] : spec->depends_on) {
        const bool follows = which == Dependents::kAll || dependency.restart;
        if (follows && services.contains(other)) services.insert(name);
      }
    }
  }
  return services;
}

void SetStopped(const model::ApplicationSpec& application, const ServiceNames& services,
                bool stopped, model::DesiredState* desired) {
  std::vector<std::string> names;
  for (const auto& [name, spec] : application.services) {
    if (services.contains(name) ? stopped : desired->IsStopped(name)) names.push_back(name);
  }
  desired->stopped = !names.empty() && names.size() == application.services.size();
  desired->stopped_services = std::move(names);
  std::erase_if(desired->created, [&](const auto& entry) {
    return services.contains(entry.first) || !application.services.contains(entry.first);
  });
}

Future<Done> StopInOrder(const Context& context, ServiceSelection selection) {
  KEELSON_AWAIT_VALUE(stored, ReadApplication(context, selection.app));
  if (stored.ActiveRelease() == nullptr) co_return NoSuchApplication(selection.app);
  const model::ApplicationSpec& application = stored.ActiveRelease()->application;
  ServiceNames remaining = std::move(selection.services);
  std::erase_if(remaining, [&](const auto& name) { return !application.services.contains(name); });
  while (!remaining.empty()) {
    selection.services = LastToStart(application, remaining);
    KEELSON_AWAIT_OK(RequestStop(context, selection));
    KEELSON_AWAIT_OK(WaitUntilStopped(context, selection.app, selection.services));
    for (const std::string& name : selection.services) remaining.erase(name);
  }
  co_return Done();
}

Future<Done> PrepareRerun(const Context& context, AppId app, ServiceNames selected) {
  KEELSON_AWAIT_VALUE(view, ReadAppView(context, app));
  if (DesiredRelease(view, app) == nullptr) co_return Done();
  ServiceNames exited, others, on_removed_host;
  for (const auto* const entry : view.TasksOf(app)) {
    const auto& [id, task] = *entry;
    if (!task.allocation || !task.status || task.allocation->is_job()) continue;
    const std::string& service = task.allocation->service();
    const bool is_complete = task.status->phase == model::Phase::kComplete;
    if (is_complete && !selected.contains(service)) continue;
    if (is_complete && !view.hosts().contains(id.host)) {
      on_removed_host.insert(service);
    } else if (!view.IsLive(id.host)) {
      continue;
    }
    // `docker system prune` may have removed a container that has completed.
    const bool has_container = !task.status->container.empty();
    if (HasExited(*task.status) && (!has_container || !task.allocation->stopped)) {
      exited.insert(service);
    } else if (has_container) {
      others.insert(service);
    }
  }
  std::erase_if(exited, [&others](const std::string& name) { return others.contains(name); });
  if (exited.empty()) co_return Done();
  const ServicesEdit stop = [&](const auto& application, model::DesiredState* desired) {
    SetStopped(application, exited, true, desired);
    desired->stop_timeout.reset();
    // No agent confirms this stop, so the scheduler might see only the start that follows.
    for (const std::string& name : on_removed_host) {
      if (exited.contains(name)) ++desired->renewed[name];
    }
  };
  KEELSON_AWAIT_OK(EditServices(context, app, stop));
  KEELSON_AWAIT_OK(WaitUntilStopped(context, app, exited));
  co_return Done();
}

Future<Rollout> StartInOrder(const Context& context, ServiceSelection selection) {
  KEELSON_AWAIT_OK(PrepareRerun(context, selection.app, selection.services));
  const ServicesEdit start = [&selection](const auto& application, model::DesiredState* desired) {
    SetStopped(application, selection.services, false, desired);
    ++desired->attempt;
  };
  KEELSON_AWAIT_RESULT(rollout, EditServices(context, selection.app, start));
  co_return rollout;
}

Future<std::optional<Rollout>> RestartInOrder(const Context& context, ServiceSelection* selection) {
  KEELSON_AWAIT_VALUE(view, ReadCluster(context, selection->app));
  const model::Release* const release = CurrentRelease(view, selection->app);
  if (release == nullptr) co_return NoSuchApplication(selection->app);
  const ServiceNames selected = std::exchange(selection->services, ServiceNames());
  for (const Container& container : ContainersIn(view, selection->app)) {
    const std::string& service = container.allocation.service();
    if (!selected.contains(service) || !release->application.services.contains(service)) continue;
    selection->services.insert(service);
    const bool serves = container.status.running && !container.task.host_is_lost;
    if (!serves || !AwaitsReplacement(container, release->application)) continue;
    co_return Refused(absl::FailedPreconditionError(absl::StrCat(
        "the update of ", service, " has failed or is not complete, and a restart would end the ",
        "container that still runs; run `up` with a working compose file, or `kvctl rollout "
        "undo`")));
  }
  if (selection->services.empty()) co_return std::optional<Rollout>();
  KEELSON_AWAIT_OK(StopInOrder(context, *selection));
  KEELSON_AWAIT_VALUE(rollout, StartInOrder(context, *selection));
  co_return std::optional<Rollout>(std::move(rollout));
}

Future<size_t> KillServices(const Context& context, ServiceSelection selection,
                            std::string signal) {
  if (selection.services.empty()) co_return 0;
  const std::vector<std::string> names(selection.services.begin(), selection.services.end());
  KEELSON_AWAIT_VALUE(containers, ListContainers(context, selection.app, names));
  std::erase_if(containers,
                [](const auto& one) { return !one.IsActive() && one.unreachable.ok(); });
  if (containers.empty()) co_return 0;
  // The signal comes first, because a stop would begin with SIGTERM and the `pre_stop` hooks.
  KEELSON_AWAIT_OK(SignalContainers(context, containers, signal));
  if (!IsKillSignal(signal)) co_return containers.size();
  selection.stop_timeout = 0;
  KEELSON_AWAIT_OK(RequestStop(context, selection));
  KEELSON_AWAIT_OK(WaitUntilStopped(context, selection.app, selection.services));
  co_return containers.size();
}

Future<Done> RemoveContainers(const Context& context, ServiceSelection selection,
                              VolumesToRemove volumes, std::set<std::string> kept_volumes,
                              Disposal disposal) {
  KEELSON_AWAIT_OK(StopInOrder(context, selection));
  KEELSON_AWAIT_VALUE(tasks, ReadAppView(context, selection.app));
  // The scheduler removes the outdated containers of a stopped service, and creates none.
  const ServicesEdit outdate = [&](const auto& application, model::DesiredState* desired) {
    // Only an orphan justifies a new attempt, which also replaces the failed containers.
    if (HasHeldOrphan(tasks, selection, *desired)) ++desired->attempt;
    for (const std::string& name : selection.services) {
      if (application.services.contains(name)) ++desired->renewed[name];
    }
  };
  KEELSON_AWAIT_OK(EditServices(context, selection.app, outdate));
  KEELSON_AWAIT_OK(WaitUntilRemoved(context, selection.app, selection.services));
  KEELSON_AWAIT_VALUE(view, ReadCluster(context, selection.app));
  std::vector<VolumeCopy> copies = VolumesOfServices(view, selection, volumes);
  std::erase_if(copies, [&](const VolumeCopy& copy) { return kept_volumes.contains(copy.name); });
  if (!copies.empty()) KEELSON_AWAIT_OK(RemoveVolumeCopies(context, std::move(copies), disposal));
  co_return Done();
}

Future<Done> RemoveRedefinedVolumes(const Context& context, model::ApplicationSpec application,
                                    ServiceNames selected, Disposal disposal) {
  KEELSON_AWAIT_VALUE(view, ReadCluster(context, application.name));
  const model::Release* const release = DesiredRelease(view, application.name);
  if (release == nullptr) co_return Done();
  const model::VolumeSpecs& deployed = release->application.volumes;
  const auto is_selected = [&](const ServiceId& user) {
    return user.app == application.name && selected.contains(user.name);
  };
  ServiceSelection users{.app = application.name};
  std::vector<VolumeCopy> copies;
  for (VolumeCopy& copy : VolumesOwnedBy(view, application.name, release->application)) {
    if (!deployed.contains(copy.name) || !application.volumes.contains(copy.name) ||
        !IsRedefined(deployed.at(copy.name), application.volumes.at(copy.name)) ||
        !absl::c_all_of(copy.users, is_selected))
      continue;
    const auto host = view.hosts().find(copy.host);
    if (disposal != Disposal::kPurge && host != view.hosts().end() && host->second.info &&
        !host->second.info->features.contains(model::kTrashFeature)) {
      co_return Refused(absl::FailedPreconditionError(absl::StrCat(
          copy.name, " is redefined, but ", copy.host, " has no trash for it; upgrade its agent")));
    }
    for (const ServiceId& user : copy.users) users.services.insert(user.name);
    copies.push_back(std::move(copy));
  }
  if (copies.empty()) co_return Done();
  KEELSON_AWAIT_OK(RemoveContainers(context, users, VolumesToRemove::kNone));
  KEELSON_AWAIT_OK(RemoveVolumeCopies(context, std::move(copies), disposal));
  co_return Done();
}

}  // namespace keelson::control
