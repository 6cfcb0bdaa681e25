// Prints the logs of an application's containers.
#pragma once

#include <string>
#include <vector>

#include "kvctl/apps/session.h"

namespace keelson::kvctl {

struct LogStyle {
  bool timestamps = false;
  bool prefix = true;  // begin each line with the name of its task
};

// Prints the lines sorted by time, and one line on stderr for each log that cannot be read. With
// `options.follow`, prints lines as they arrive until Ctrl-C, and then ends the process.
ExitCode ShowLogs(Session& session, const model::AppId& app,
                  const std::vector<std::string>& services, const api::LogOptions& options,
                  const LogStyle& style = {});

// The same for the containers that have been removed. REQUIRES: `options.follow` is false.
ExitCode ShowPreviousLogs(Session& session, const model::AppId& app,
                          const std::vector<std::string>& services, const api::LogOptions& options,
                          const LogStyle& style);

}  // namespace keelson::kvctl
