#include "cluster/mirror/controllers/survival.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "cluster/mirror/controllers/conversions.h"
#include "cluster/mirror/controllers/placement.h"
#include "cluster/mirror/controllers/status.h"
#include "cluster/model/inventory.h"
#include "cluster/schedule/forecast.h"
#include "cluster/schedule/volume_index.h"

namespace keelson::mirror {
namespace {

void Suppose(model::ClusterView& view, const std::string& key,
             const std::optional<std::string>& value) {
  const absl::Status applied = view.Apply(key, value ? &*value : nullptr, view.revision() + 1);
  KEELSON_CHECK(applied.ok(), "a record that was just written can be read");
}

void SupposeFailover(model::ClusterView& view, const std::string& name, model::Volume record,
                     const std::string& to) {
  record.host = to;
  record.adopted = false;
  record.copied = true;
  ++record.generation;
  Suppose(view, model::VolumeKey(name), ToJson(record));
}

absl::StatusOr<std::string> LiveHostOf(const model::ClusterView& view,
                                       const model::ServiceId& service) {
  for (const auto* const entry : view.TasksOf(service.app)) {
    const auto& [id, task] = *entry;
    if (task.allocation && task.allocation->service() == service.name && view.IsLive(id.host))
      return id.host;
  }
  const auto app = view.apps().find(service.app);
  if (app != view.apps().end() && app->second.status) {
    for (const model::Waiting& waiting : app->second.status->waiting) {
      if (waiting.service == service.name) return absl::FailedPreconditionError(waiting.reason);
    }
  }
  return absl::FailedPreconditionError("the scheduler does not replace it");
}

PlannedMirror PlanMirror(const model::ClusterView& view, const std::string& name,
                         const model::Mirror& wanted) {
  const model::Mirror* const stored = FindMirror(view, name);
  if (stored != nullptr && stored->formatted) {
    PlannedMirror planned{.primary = stored->primary,
                          .bytes = std::max(stored->bytes, wanted.bytes),
                          .problem = stored->problem};
    // A stale copy counts only if it can catch up.
    if (const MirrorStatus now = StatusOf(view, name);
        now.state == MirrorStatus::State::kUnavailable) {
      planned.problem = now.detail;
    } else if (stored->copy && view.IsLive(*stored->copy)) {
      planned.copy = stored->copy;
    }
    return planned;
  }
  PlannedMirror planned{.primary = wanted.primary, .bytes = wanted.bytes};
  const MirrorPlacement placement(view, name, wanted);
  const absl::StatusOr<std::string> copy = placement.ChooseCopy();
  if (const auto objection = placement.ImageObjection(wanted.primary)) {
    planned.problem = absl::StrCat(wanted.primary, " ", *objection);
  } else if (copy.ok()) {
    planned.copy = *copy;
  } else {
    planned.problem = std::string(copy.status().message());
  }
  return planned;
}

std::map<std::string, std::string> MovedLoopbackPorts(const model::ClusterView& before,
                                                      const model::ClusterView& after,
                                                      const model::AppId& app) {
  const auto is_loopback = [](const model::PortSpec& port) {
    return ScopeOf(port) == model::PortScope::kLoopback;
  };
  std::map<std::string, std::string> moved;
  for (const auto* const entry : after.TasksOf(app)) {
    const std::optional<model::Allocation>& allocation = entry->second.allocation;
    if (!allocation || allocation->is_job() || before.tasks().contains(entry->first)) continue;
    if (absl::c_any_of(allocation->spec->ports, is_loopback))
      moved[allocation->service()] = allocation->host;
  }
  return moved;
}

std::map<std::string, std::string> LossesIn(const model::ClusterView& after,
                                            const model::AppId& app) {
  std::map<std::string, std::string> losses;
  for (const model::Waiting& waiting :
       after.apps().at(app).status.value_or(model::RolloutStatus()).waiting)
    losses.emplace(waiting.service, waiting.reason);
  for (const auto* const entry : after.TasksOf(app)) {
    if (entry->second.allocation && after.IsLive(entry->first.host))
      losses.erase(entry->second.allocation->service());
  }
  return losses;
}

bool RunsOn(const model::ClusterView& view, const model::ServiceId& service,
            const std::string& host) {
  return absl::c_any_of(view.TasksOn(host), [&service](const auto* entry) {
    const std::optional<model::TaskStatus>& status = entry->second.status;
    return status && status->running && status->slot && status->slot->service == service;
  });
}

}  // namespace

Survival ForecastSurvival(const model::ClusterView& view, const model::AppId& app, int64_t bytes,
                          model::Millis now) {
  const schedule::VolumeIndex index(view);
  Survival survival;
  std::map<std::string, PlannedMirror> mirrors;
  std::map<std::string, model::Volume> records;
  for (const auto* const entry : view.TasksOf(app)) {
    const std::optional<model::Allocation>& allocation = entry->second.allocation;
    if (!allocation || allocation->slot.is_global() || allocation->is_job()) continue;
    const std::string& host = allocation->host;
    survival.losses.try_emplace(host);
    for (const model::DataMount& mount : AllDataOf(view, *allocation)) {
      model::Volume& record = records[mount.name] =
          index.Newest(mount.name)
              .value_or(model::Volume{host, allocation->slot, mount.kind, mount.path});
      if (!record.mirror && !GetsSecondCopy(mount, allocation->volumes, &record)) continue;
      if (!record.mirror) record.mirror = OpenMirrorOf(view, app, host).value_or("new on " + host);
      const std::string& name = *record.mirror;
      if (!mirrors.contains(name))
        mirrors[name] = PlanMirror(view, name, {.app = app, .bytes = bytes, .primary = host});
      mirrors[name].volumes.insert(mount.name);
    }
  }
  for (auto& [host, losses] : survival.losses) {
    model::ClusterView failed = view;
    for (const auto& [name, record] : records) {
      if (record.host != host || !record.mirror) continue;
      const std::string to = mirrors.at(*record.mirror).copy.value_or(host);
      if (to != host) SupposeFailover(failed, name, record, to);
    }
    Suppose(failed, model::LiveKey(host), std::nullopt);
    const model::ClusterView after = schedule::Forecast(std::move(failed), now);
    losses = LossesIn(after, app);
    survival.moved_ports[host] = MovedLoopbackPorts(view, after, app);
  }
  for (const auto& [name, mirror] : mirrors) survival.mirrors.push_back(mirror);
  return survival;
}

std::map<model::ServiceId, absl::StatusOr<std::string>> ForecastLoss(const model::ClusterView& view,
                                                                     const std::string& host,
                                                                     model::Millis now) {
  model::ClusterView failed = view;
  for (const auto& [name, record] : view.resources().volumes()) {
    if (record.host != host || !record.mirror) continue;
    const model::Mirror* const mirror = FindMirror(view, *record.mirror);
    if (mirror != nullptr && mirror->copy &&
        StatusOf(view, *record.mirror).state == MirrorStatus::State::kCurrent)
      SupposeFailover(failed, name, record, *mirror->copy);
  }
  Suppose(failed, model::LiveKey(host), std::nullopt);
  const model::ClusterView after = schedule::Forecast(std::move(failed), now);
  std::map<model::ServiceId, absl::StatusOr<std::string>> services;
  for (const auto* const entry : view.TasksOn(host)) {
    if (const auto& allocation = entry->second.allocation)
      services.emplace(allocation->slot.service, LiveHostOf(after, allocation->slot.service));
  }
  return services;
}

std::map<model::ServiceId, std::string> FindBlockedFailovers(
    const model::ClusterView& view, model::Millis now, const std::optional<std::string>& primary) {
  std::map<std::string, std::set<model::ServiceId>> by_primary;
  for (const auto& [name, record] : view.resources().volumes()) {
    if (record.mirror && !record.removed && (!primary || record.host == *primary) &&
        StatusOf(view, *record.mirror).state == MirrorStatus::State::kCurrent)
      by_primary[record.host].insert(record.owner.service);
  }
  std::map<model::ServiceId, std::string> blocked;
  for (const auto& [host, services] : by_primary) {
    for (const auto& [service, next] : ForecastLoss(view, host, now)) {
      if (!next.ok() && services.contains(service) && RunsOn(view, service, host))
        blocked[service] = std::string(next.status().message());
    }
  }
  return blocked;
}

}  // namespace keelson::mirror
