// Prints the logs of an application's containers.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/control/containers/tasks.h"
#include "kvctl/apps/session.h"

namespace keelson::kvctl {

struct LogStyle {
  bool timestamps = false;
  bool prefix = true;  // begin each line with the name of its task
  bool colour = false;
  std::optional<int64_t> slot = {};      // only the lines of this replica
  std::optional<absl::Time> until = {};  // only earlier lines

  bool Selects(const control::TaskLocation& task) const {
    return !slot || task.slot.number == *slot;
  }
};

// Reads the flags for timestamps, prefixes and colours.
LogStyle LogStyleOf(const Invocation& invocation);

// One thread at a time may use it.
class LogPrinter {
 public:
  LogPrinter(const Invocation& invocation, const LogStyle& style)
      : is_compose_(invocation.is_compose()), style_(style) {}

  // Makes the prefixes wide enough for the name of `task`.
  void Reserve(const control::TaskLocation& task);
  void Print(const control::TaskLocation& task, const api::LogEntry& entry, std::ostream& out);

  // Returns "web 1", or "web-1" as in Docker Compose.
  std::string NameOf(const control::TaskLocation& task) const;

 private:
  void PrintPrefix(const std::string& name, std::ostream& out);

  const bool is_compose_;
  const LogStyle style_;
  size_t width_ = 0;
  std::map<std::string, int> colours_;
};

// Prints the lines sorted by time. Each log that cannot be read gets one line on stderr, and makes
// the result kFailed. With `options.follow`, prints lines as they arrive until Ctrl-C, and then
// ends the process.
ExitCode ShowLogs(Session& session, const model::AppId& app,
                  const std::vector<std::string>& services, const api::LogOptions& options,
                  const LogStyle& style);

// The same for the containers that have been removed. REQUIRES: `options.follow` is false.
ExitCode ShowPreviousLogs(Session& session, const model::AppId& app,
                          const std::vector<std::string>& services, const api::LogOptions& options,
                          const LogStyle& style);

}  // namespace keelson::kvctl
