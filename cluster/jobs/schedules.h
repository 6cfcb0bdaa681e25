// Decides when the runs of a service begin and end. It reads no clock, and writes nothing.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "client/keelson/txn.h"
#include "cluster/model/cluster_view.h"
#include "cluster/model/job_records.h"

namespace keelson::jobs {

// One transaction.
struct Change {
  model::ServiceId service = {};
  std::optional<model::ScheduleStatus> status = {};  // If absent, the record is deleted.
  std::optional<model::Job> start = {};              // Of the newest run.
  std::optional<std::string> remove = {};            // The job of a run that has ended.
};

using FindZone = std::function<std::optional<absl::TimeZone>(const std::string& name)>;

std::vector<Change> DecideSchedules(const model::ClusterView& view, model::Millis now,
                                    const FindZone& zones);

// Starts a run outside the schedule. FailedPrecondition while another one is active.
absl::StatusOr<Change> StartNow(const model::ClusterView& view, const model::ServiceId& service,
                                model::Millis now);

// It succeeds only if the service's record is still that of `view`.
client::Txn TxnOf(const Change& change, const model::ClusterView& view);

}  // namespace keelson::jobs
