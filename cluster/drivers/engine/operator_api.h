// Operations on containers that only users request. The reconciler needs none of them.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cluster/drivers/engine/container_reports.h"
#include "cluster/drivers/engine/docker.h"
#include "cluster/drivers/engine/operation.h"

namespace keelson::engine {

// Describes the containers of a compose project, including the stopped ones. Blocks.
absl::StatusOr<std::vector<ContainerReport>> ReportContainers(const Docker& docker,
                                                              const std::string& project);

// The engine takes two samples, a second apart.
Operation<ContainerUsage> MeasureContainer(const std::string& container);
// Lists the cluster's running containers with counters of zero, which the second operation fills
// in.
Operation<std::vector<UsageCounters>> ListRunningTasks();
Operation<UsageCounters> ReadUsageCounters(const UsageCounters& listed);

Operation<ProcessTable> ListProcesses(const std::string& container);

// These fail with AlreadyExists if the container is not in a state that permits them.
Operation<client::Done> SignalContainer(const std::string& container, const std::string& signal);
Operation<client::Done> PauseContainer(const std::string& container);
Operation<client::Done> UnpauseContainer(const std::string& container);

// Starts a process of CreateExec, and discards its output.
Operation<client::Done> StartExecDetached(const std::string& exec);

// Writes the container's file system as `docker export` does. Blocks.
absl::Status ExportContainer(const Docker& docker, const std::string& container,
                             const ByteSink& sink);

// Reports the events of a project's containers until the period ends, `take` returns false or
// `is_cancelled` returns true.
absl::Status ReadProjectEvents(const Docker& docker, const std::string& project,
                               const EventPeriod& period,
                               const std::function<bool(const EngineEvent&)>& take,
                               const std::function<bool()>& is_cancelled);

}  // namespace keelson::engine
