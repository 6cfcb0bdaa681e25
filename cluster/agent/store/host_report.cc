#include "cluster/agent/store/host_report.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "cluster/agent/mutants.h"
#include "cluster/model/codec.h"
#include "cluster/model/endpoint.h"
#include "cluster/model/host_health.h"
#include "cluster/model/keys.h"
#include "cluster/model/task_output.h"

namespace keelson::agent {
namespace {

void PublishTaskStatus(Publisher& publisher, const model::TaskId& task, model::TaskStatus status) {
  const std::string key = model::TaskStatusKey(task);
  std::string whole = model::ToJson(status);
  const std::optional<model::TaskOutput> output = TakeOutput(&status);
  if (!output || !status.slot) return publisher.Set(key, std::move(whole));
  publisher.SetWithDetail(key, model::ToJson(status),
                          {model::KeyFor<model::TaskOutput>(OutputNameOf(status.slot->app(), task)),
                           model::EncodeText(*output), std::move(whole)});
}

}  // namespace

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

model::Condition HostReport::NextCondition(const std::optional<model::Condition>& last,
                                           const absl::Status& result) const {
  // A restart of the engine, or a reload of the firewall, takes less time.
  constexpr model::Millis kGracePeriod = 20000;
  const model::Millis now = options_.now();
  const model::Millis since = last && last->ok == result.ok() ? last->since : now;
  return {result.ok(), std::string(result.message()), since,
          !result.ok() && now - since >= kGracePeriod};
}

void HostReport::SetCondition(ConditionField field, const absl::Status& result) {
  const model::Condition condition = NextCondition(info_.conditions.*field, result);
  if (info_.conditions.*field == condition) return;
  AmendInfo([&](model::HostInfo& info) { info.conditions.*field = condition; });
}

void HostReport::SetFailedPorts(std::vector<model::FailedPort> ports) {
  // A range of thousands of ports may fail as a whole.
  constexpr size_t kMaxPorts = 64;
  // The ports of other hosts' addresses always fail, and must not displace the real failures.
  std::stable_partition(ports.begin(), ports.end(), [this](const model::FailedPort& port) {
    return model::IsExpectedOn(info_, port);
  });
  if (ports.size() > kMaxPorts) ports.resize(kMaxPorts);
  absl::Status result;
  for (model::FailedPort& port : ports) {
    port.since = options_.now();
    for (const model::FailedPort& known : info_.conditions.failed_ports) {
      if (known.port == port.port && known.protocol == port.protocol) port.since = known.since;
    }
    if (!model::IsExpectedOn(info_, port)) continue;
    result.Update(
        absl::UnknownError(absl::StrCat(port.port, "/", port.protocol, ": ", port.error)));
  }
  if (ports != info_.conditions.failed_ports) {
    AmendInfo([&ports](model::HostInfo& info) { info.conditions.failed_ports = ports; });
  }
  SetCondition(&model::HostConditions::ports, result);
}

void HostReport::PublishConditionsIn(model::HostInfo stored) {
  if (published_) return;
  stored.conditions = info_.conditions;
  stored.probe_address = info_.probe_address;
  publisher_.Set(model::InfoKey(options_.host), model::ToJson(stored));
}

void HostReport::CorrectStoredStatus(const model::AllocationId& id,
                                     const std::optional<model::TaskStatus>& status) {
  KEELSON_CHECK(!statuses_.contains(id), "a status of this agent is changed through SetStatus");
  if (status) return PublishTaskStatus(publisher_, {options_.host, id}, *status);
  publisher_.Set(model::TaskStatusKey({options_.host, id}), std::nullopt);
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
  PublishTaskStatus(publisher_, {options_.host, id}, std::move(status));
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
