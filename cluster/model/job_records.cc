#include "cluster/model/job_records.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "cluster/model/codec.h"

namespace keelson::model {

void Describe(Fields<ScheduleSpec>& field) {
  field("cron", &ScheduleSpec::cron, kRequired);
  field("timezone", &ScheduleSpec::timezone, kAlways);
  field("timeout", &ScheduleSpec::timeout, kAlways);
}

bool IsZoneName(const std::string& name) {
  return !name.empty() && absl::ascii_isupper(name[0]) &&
         std::ranges::all_of(name, [](unsigned char c) {
           return absl::ascii_isalnum(c) || c == '/' || c == '_' || c == '-' || c == '+';
         });
}

std::span<const std::string_view> NamesOf(JobRun::State) {
  static constexpr std::string_view kNames[] = {"waiting",   "running",   "succeeded", "failed",
                                                "timed out", "cancelled", "unknown"};
  return kNames;
}

void Describe(Fields<JobRun>& field) {
  field("name", &JobRun::name, kRequired);
  field("started", &JobRun::started, kRequired);
  field("manual", &JobRun::manual);
  field("deadline", &JobRun::deadline);
  field("state", &JobRun::state, kRequired);
  field("host", &JobRun::host);
  field("host_lost", &JobRun::host_lost);
  field("ended", &JobRun::ended);
  field("exit_code", &JobRun::exit_code);
  field("message", &JobRun::message);
  field("skipped", &JobRun::skipped);
}

void Describe(Fields<ScheduleStatus>& field) {
  field("schedule", &ScheduleStatus::schedule);
  field("next", &ScheduleStatus::next);
  field("error", &ScheduleStatus::error);
  field("runs", &ScheduleStatus::runs, kAlways);
}

const JobRun* ScheduleStatus::LastFailure() const {
  for (auto run = runs.rbegin(); run != runs.rend(); ++run) {
    if (run->active() || run->state == JobRun::State::kCancelled) continue;
    return run->state == JobRun::State::kSucceeded ? nullptr : &*run;
  }
  return nullptr;
}

ServiceSpec WithoutServiceSettings(const ServiceSpec& spec) {
  ServiceSpec run = PartOfSpec(spec, kInRuns);
  run.origin = spec.origin;
  for (auto& [name, attachment] : run.networks) attachment = {};
  return run;
}

}  // namespace keelson::model
