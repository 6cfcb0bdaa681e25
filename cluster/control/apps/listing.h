// Lists the applications, and the tasks of one application.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/control/context.h"
#include "cluster/model/app_records.h"
#include "cluster/model/backup_coverage.h"
#include "cluster/model/task_health.h"
#include "cluster/model/task_status.h"
#include "cluster/status/app_health.h"
#include "cluster/status/problem.h"

namespace keelson::control {

struct ApplicationSummary {
  AppId app = {};
  // Absent for an orphaned application: its containers run, but the store does not know it because
  // the store was restored or reset.
  std::optional<model::RolloutStatus> status = {};
  uint64_t tasks = 0;
  uint64_t ready_tasks = 0;
  status::ApplicationHealth health = {};
  model::BackupCoverage backups = {};
  status::Problems problems = {};
};

// The result is sorted by name.
Future<std::vector<ApplicationSummary>> ListApplications(const Context& context);

struct TaskSummary {
  model::TaskId id = {};
  SlotId slot = {};
  bool host_is_live = false;
  std::optional<model::Shared<model::ServiceSpec>> spec =
      {};                                        // absent once the task has no allocation
  std::optional<model::TaskStatus> status = {};  // absent until the agent reports one
  std::optional<model::TaskProblem> problem = {};

  bool IsUnreachable() const { return problem && problem->unreachable; }
  bool IsReady() const { return host_is_live && status && status->ready() && !IsUnreachable(); }
};

struct TaskList {
  std::vector<TaskSummary> tasks = {};              // sorted by host and id
  std::optional<model::RolloutStatus> status = {};  // absent for an orphaned application
  std::map<std::string, std::optional<model::VolumeBackup>> lost_data = {};  // BackupsOfLostData
};

// NotFound if neither the store nor a host knows `app`.
Future<TaskList> ListTasks(const Context& context, AppId app);

}  // namespace keelson::control
