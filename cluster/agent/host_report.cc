#include "cluster/agent/host_report.h"

#include <utility>

#include "cluster/agent/mutants.h"
#include "cluster/model/endpoint.h"
#include "cluster/model/keys.h"

namespace keelson::agent {

HostReport::HostReport(Publisher& publisher, const LocalState& local, Options options)
    : publisher_(publisher), local_(local), options_(std::move(options)), info_(options_.info) {}

void HostReport::UpdateInfo(const std::function<void(model::HostInfo& info)>& change) {
  change(info_);
  info_.mtu = options_.mtu();
  published_ = true;
  publisher_.Set(model::InfoKey(options_.host), model::ToJson(info_));
}

void HostReport::AmendInfo(const std::function<void(model::HostInfo& info)>& change) {
  change(info_);
  if (published_) publisher_.Set(model::InfoKey(options_.host), model::ToJson(info_));
}

void HostReport::SetCondition(ConditionField field, const absl::Status& result) {
  const std::optional<model::Condition>& last = info_.conditions.*field;
  const bool same_outcome = last && last->ok == result.ok();
  if (same_outcome && last->message == result.message()) return;
  const model::Condition condition{result.ok(), std::string(result.message()),
                                   same_outcome ? last->since : options_.now()};
  AmendInfo([&](model::HostInfo& info) { info.conditions.*field = condition; });
}

void HostReport::SetStatus(const model::AllocationId& id,
                           const std::optional<model::TaskStatus>& status) {
  if (status) {
    statuses_[id] = *status;
    return PublishStatus(id, *status);
  }
  statuses_.erase(id);
  publisher_.Set(model::TaskStatusKey({options_.host, id}), std::nullopt);
}

void HostReport::PublishAllStatuses() {
  for (const auto& [id, status] : statuses_) PublishStatus(id, status);
}

void HostReport::PublishStatus(const model::AllocationId& id, model::TaskStatus status) {
  if (local_.orphaned.contains(id))
    status.orphan = model::OrphanReportOf(local_.allocations.at(id));
  publisher_.Set(model::TaskStatusKey({options_.host, id}), model::ToJson(status));
}

void HostReport::DeleteStaleStatuses(const model::ClusterView& view) {
  if (kMutantOldStatesStay) return;
  for (const auto* const entry : view.TasksOn(options_.host)) {
    const auto& [id, task] = *entry;
    if (task.status && !task.unreadable && !statuses_.contains(id.allocation)) {
      publisher_.Set(model::TaskStatusKey(id), std::nullopt);
    }
  }
}

}  // namespace keelson::agent
