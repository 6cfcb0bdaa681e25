// Runs the programs that come with Docker: its command line, and the helpers that keep logins.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"

namespace keelson::engine {

struct ToolOptions {
  std::string input = {};  // on its standard input
  // Gets the standard output in parts until it returns false; then the program is ended.
  std::function<bool(std::string_view part)> take = {};
  // Leave the program's errors on this process's own standard error output.
  bool shows_errors = false;
  std::vector<std::string> variables = {};  // "NAME=value", beside the environment
  absl::Duration timeout = absl::InfiniteDuration();
};

// Blocks until the program has ended. NotFound: there is no such program. Other errors hold the
// last line that it complained with.
absl::Status RunTool(const std::vector<std::string>& words, const ToolOptions& options);

}  // namespace keelson::engine
