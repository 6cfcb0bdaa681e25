// Everything that this host reports to the store: its description, and the status of each task.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "cluster/agent/network/net_state.h"
#include "cluster/agent/store/publisher.h"
#include "cluster/agent/tasks/local_state.h"
#include "cluster/model/cluster_view.h"

namespace keelson::agent {

// Loop thread only.
class HostReport {
 public:
  using ConditionField = std::optional<model::Condition> model::HostConditions::*;

  struct Options {
    std::string host = {};
    model::HostInfo info = {};          // the fields that are known from the start
    std::function<int64_t()> now = {};  // milliseconds since 1970
    std::function<int64_t()> mtu = {};  // of the route to other hosts
  };

  // `publisher` and `local` outlive it.
  HostReport(Publisher& publisher, const LocalState& local, Options options);

  const model::HostInfo& info() const { return info_; }
  // Applies `change` to the description, measures the MTU again, and publishes the result.
  void UpdateInfo(const std::function<void(model::HostInfo& info)>& change);
  // The change is published with or after the first UpdateInfo, so that a restarted agent does not
  // replace its stored description by one without its engine.
  void AmendInfo(const std::function<void(model::HostInfo& info)>& change);
  // Records the result of a probe, as AmendInfo does.
  void SetCondition(ConditionField field, const absl::Status& result);
  // Returns the condition that follows `last` after a probe with this result.
  model::Condition NextCondition(const std::optional<model::Condition>& last,
                                 const absl::Status& result) const;
  // Records the published ports that could not be opened, and the condition that follows from them.
  void SetFailedPorts(std::vector<model::FailedPort> ports);
  // Publishes the conditions within the description that a previous agent has stored, unless this
  // agent has its own. Without the engine it may never get one.
  void PublishConditionsIn(model::HostInfo stored);

  const TaskStatuses& statuses() const { return statuses_; }
  // Without a status, the task's record is deleted.
  void SetStatus(const model::AllocationId& id, const std::optional<model::TaskStatus>& status);
  // Changes or deletes a status that a previous agent has stored, and this one has not reported.
  void CorrectStoredStatus(const model::AllocationId& id,
                           const std::optional<model::TaskStatus>& status);
  // Call it when the set of orphaned allocations has changed: their statuses include them.
  void PublishAllStatuses();
  // Deletes the statuses that a previous agent, or a backup, left for containers that are gone.
  // REQUIRES: every container of this host has been reported.
  void DeleteStaleStatuses(const model::ClusterView& view);

 private:
  void PublishStatus(const model::AllocationId& id, model::TaskStatus status);

  Publisher& publisher_;
  const LocalState& local_;
  const Options options_;
  model::HostInfo info_;
  bool published_ = false;  // info_, by this process
  TaskStatuses statuses_;
};

}  // namespace keelson::agent
