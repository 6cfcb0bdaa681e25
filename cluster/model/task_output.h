// A status may quote what a health check or a hook has printed. Every user can read the statuses,
// so an agent stores the quotation below the application's prefix, and a ClusterView that can read
// it there puts it back.
#pragma once

#include <optional>
#include <string>

#include "cluster/model/record_tables.h"
#include "cluster/model/task_status.h"

namespace keelson::model {

// By HOST/ID. That host writes it, and the scheduler leader deletes it once the task is gone.
struct TaskOutput {
  static constexpr char kKeys[] = "/keelson/apps/*/outputs/";

  // The whole texts of the status.
  std::string message = {};
  std::optional<std::string> warning = {};
  std::optional<std::string> pre_stop_output = {};
  std::optional<std::string> pre_stop_failure = {};
};
void Describe(Fields<TaskOutput>& field);

RecordName OutputNameOf(const AppId& app, const TaskId& task);
std::optional<TaskId> TaskOfOutputKey(const std::string& key);

// Replaces the quotation in a message of a status by "...".
std::string WithoutOutput(const std::string& message);
// Returns nothing, and leaves `status` as it is, unless it has a quotation.
std::optional<TaskOutput> TakeOutput(TaskStatus* status);
// Reverses TakeOutput if `records` have an output that fits.
void RestoreOutput(const RecordTables& records, const TaskId& task, TaskStatus* status);

}  // namespace keelson::model
