// Reads the logs of an application's containers from all hosts.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cluster/control/containers/removed_containers.h"
#include "cluster/control/containers/tasks.h"

namespace keelson::control {

struct LogLine {
  size_t task = 0;  // an index into the tasks that were passed
  api::LogEntry entry = {};
};

struct MergedLogs {
  struct Missing {
    size_t task = 0;
    absl::Status cause = {};
  };
  std::vector<LogLine> lines = {};  // sorted by time
  std::vector<Missing> missing = {};

  // False if a log may exist but could not be read. A removed container without a kept log, and a
  // logging driver that cannot be read, leave nothing to print.
  bool IsComplete() const;
};

// Returns the tasks whose logs can be requested; see LocateTasks. After a rollback, it adds the
// failed containers of the release that was rolled back. NotFound for an unknown service. Fails
// without access to agents.
Future<std::vector<TaskLocation>> FindLogSources(const Context& context, AppId app,
                                                 std::vector<std::string> services);

// Returns the removed containers of `services`, or of all services if that list is empty. NotFound
// for an unknown service of which no host has a log.
Future<RemovedContainers> FindPreviousLogSources(const Context& context, AppId app,
                                                 std::vector<std::string> services);

// Reads the logs in parallel. A host that does not respond delays the result by kPingTimeout.
// REQUIRES: `options.follow` is false.
Future<MergedLogs> ReadLogs(const Context& context, std::vector<TaskLocation> tasks,
                            api::LogOptions options);

using LogCallback = std::function<void(const TaskLocation& task, const api::LogEntry& entry)>;

using MissingLogCallback = std::function<void(const TaskLocation& task, const absl::Status& cause)>;

// Passes each line to `on_line`, also from containers that start or restart later, until the future
// is cancelled. `on_missing` is called once for each interruption of a log. The callbacks run on
// any thread, one at a time, and never after the future is ready. The streams from the agents stay
// open until their next line arrives, so `context.agents` must live at least that long.
// With `options.access`, the lines are those of the hosts' proxies.
Future<Done> FollowLogs(const Context& context, AppId app, std::vector<std::string> services,
                        api::LogOptions options, LogCallback on_line,
                        MissingLogCallback on_missing);

}  // namespace keelson::control
