// The runs of a service that has a schedule. cluster/jobs/README.md describes the protocol.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cluster/model/ids.h"
#include "cluster/model/service_spec.h"

namespace keelson::model {

// The container of a run has this label, with the name of its service.
inline constexpr char kScheduleLabel[] = "keelson.schedule";

struct JobRun {
  enum class State { kWaiting, kRunning, kSucceeded, kFailed, kTimedOut, kCancelled, kUnknown };

  std::string name = {};  // Of its Job.
  Millis started = 0;
  bool manual = false;
  Millis deadline = 0;
  State state = State::kWaiting;
  std::string host = {};
  std::optional<Millis> host_lost = {};
  std::optional<Millis> ended = {};
  std::optional<int64_t> exit_code = {};
  std::string message = {};
  int64_t skipped = 0;  // The due times that passed while it was active.

  bool active() const { return state <= State::kRunning; }
  friend bool operator==(const JobRun&, const JobRun&) = default;
};
std::span<const std::string_view> NamesOf(JobRun::State);
void Describe(Fields<JobRun>& field);

// By the service's name. Each write compares the record's revision.
struct ScheduleStatus {
  static constexpr char kKeys[] = "/keelson/apps/*/schedules/";

  std::optional<ScheduleSpec> schedule = {};  // Absent while the service is stopped.
  std::optional<Millis> next = {};            // Every earlier due time is handled.
  std::optional<std::string> error = {};      // Why the schedule cannot be followed.
  std::vector<JobRun> runs = {};              // The newest comes last.

  // The newest run that has ended by itself, unless it has succeeded.
  const JobRun* LastFailure() const;
  friend bool operator==(const ScheduleStatus&, const ScheduleStatus&) = default;
};
void Describe(Fields<ScheduleStatus>& field);

// Drops the settings that belong to the service as a whole: names, ports, replicas and supervision.
ServiceSpec WithoutServiceSettings(const ServiceSpec& spec);

}  // namespace keelson::model
