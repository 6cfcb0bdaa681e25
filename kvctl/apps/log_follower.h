// What containers of an application say, from all hosts together.
#pragma once

#include <string>
#include <vector>

#include "kvctl/apps/seats.h"
#include "kvctl/cli/command.h"

namespace keelson::kvctl {

struct LogStyle {
  bool times = false;
  bool bare = false;  // without the container in front
};

// By time; a host that doesn't answer costs a line on stderr. With `options.follow` it goes on with
// what comes, also from containers that come later, until Ctrl-C. No `services`: all.
ExitCode ShowLogs(Invocation& invocation, const std::string& app,
                  const std::vector<std::string>& services, const api::LogOptions& options,
                  const LogStyle& style = {});

}  // namespace keelson::kvctl
