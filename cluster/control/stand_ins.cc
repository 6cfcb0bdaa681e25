#include "cluster/control/stand_ins.h"

#include <optional>
#include <utility>
#include <vector>

#include "cluster/model/endpoint.h"
#include "cluster/model/keys.h"
#include "cluster/model/spec_hash.h"
#include "cluster/schedule/swarm_templates.h"

namespace keelson::control {
namespace {

using model::Allocation;
using model::RecordKind;

bool FillFromRelease(const model::Release& release, Allocation* allocation) {
  const model::ApplicationSpec& application = release.application;
  const auto spec = application.services.find(allocation->service());
  if (spec == application.services.end() ||
      !allocation->document_hash.starts_with(model::DocumentHash(spec->second, application)))
    return false;
  allocation->spec = spec->second;
  allocation->volumes = model::VolumesOf(*spec->second, application);
  return true;
}

// Returns whether the records of the application describe the allocation.
bool FillFromRecords(const model::AppView& app, Allocation* allocation) {
  if (allocation->is_job()) {
    const auto job = app.jobs.find(allocation->service());
    if (job == app.jobs.end()) return false;
    allocation->spec = job->second.spec;
    allocation->volumes = job->second.volumes;
    return true;
  }
  const auto own = app.releases.find(allocation->release);
  if (own != app.releases.end() && FillFromRelease(own->second, allocation)) return true;
  // An unchanged container outlives the record of the release that has created it.
  for (auto at = app.releases.rbegin(); at != app.releases.rend(); ++at) {
    if (FillFromRelease(at->second, allocation)) return true;
  }
  return false;
}

bool FillStandIn(const model::ClusterView& view, Allocation* allocation) {
  const auto app = view.apps().find(allocation->app());
  if (app == view.apps().end() || !FillFromRecords(app->second, allocation)) return false;
  schedule::ExpandTemplates(view, allocation);
  return true;
}

// From then on, the view no longer derives the allocation from the endpoint.
void SetStandIn(const model::TaskId& id, const Allocation* allocation, model::ClusterView* view) {
  const std::string json = allocation != nullptr ? model::ToJson(*allocation) : "";
  view->Apply(model::AllocationKey(id), allocation != nullptr ? &json : nullptr, 0,
              model::ClusterView::From::kUnordered)
      .IgnoreError();
}

// The record of a release or a job may arrive after the endpoints of its tasks.
void FillStandInsOf(const model::RecordKey& record, model::ClusterView* view) {
  const bool is_job = record.kind == RecordKind::kJob;
  std::vector<Allocation> filled;
  for (const auto* const entry : view->TasksOf(record.app)) {
    const model::Task& task = entry->second;
    if (!task.has_endpoint || !task.allocation || task.allocation->is_job() != is_job) continue;
    if (is_job && task.allocation->service() != record.name) continue;
    Allocation allocation = *task.allocation;
    if (FillStandIn(*view, &allocation) && allocation != *task.allocation)
      filled.push_back(std::move(allocation));
  }
  for (const Allocation& allocation : filled) SetStandIn(allocation.task(), &allocation, view);
}

absl::Status ApplyEndpoint(const std::string& key, const model::TaskId& id,
                           const std::string* value, int64_t revision, model::ClusterView* view) {
  if (revision < view->RevisionOf(key)) return absl::OkStatus();
  const bool was_known = view->RevisionOf(key) != 0;
  if (value == nullptr) SetStandIn(id, nullptr, view);
  absl::Status applied = view->Apply(key, value, revision);
  if (value == nullptr || !applied.ok()) return applied;
  const auto endpoint = model::ReadEndpoint(*value, id);
  if (!endpoint.ok()) return endpoint.status();
  Allocation allocation = endpoint->allocation();
  if (FillStandIn(*view, &allocation) || was_known) SetStandIn(id, &allocation, view);
  return applied;
}

}  // namespace

absl::Status ApplyWithStandIns(const std::string& key, const std::string* value, int64_t revision,
                               model::ClusterView* view) {
  const std::optional<model::RecordKey> record = model::ParseKey(key);
  if (record && record->kind == RecordKind::kEndpoint)
    return ApplyEndpoint(key, record->task(), value, revision, view);
  absl::Status applied = view->Apply(key, value, revision);
  if (record && value != nullptr &&
      (record->kind == RecordKind::kRelease || record->kind == RecordKind::kJob))
    FillStandInsOf(*record, view);
  return applied;
}

}  // namespace keelson::control
