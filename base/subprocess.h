// Runs a program to its end, with a given input and a time limit.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace keelson {

struct SubprocessOptions {
  // These three are as in SpawnOptions.
  std::optional<std::string> executable = {};
  std::vector<std::string> variables = {};
  bool inherit_environment = true;

  std::string_view input = {};
  // Receives the standard output in parts. If it returns false, the program is killed. Without
  // it, the output is discarded.
  std::function<bool(std::string_view part)> on_output = {};
  // Passes this process's standard error to the program, instead of capturing the program's.
  bool inherit_errors = false;
  absl::Duration timeout = absl::InfiniteDuration();
};

struct SubprocessResult {
  enum class End {
    kSucceeded,  // with exit code 0
    kFailed,     // with another exit code, or by a signal from elsewhere
    kKilled,     // at the timeout, or because on_output returned false
  };
  End end = End::kSucceeded;
  // The first and the last line of the captured standard error, 4 KiB of each at most.
  std::string first_error_line = {};
  std::string last_error_line = {};
};

// Blocks until the program has ended and is reaped. An error means that the program did not start;
// it is NotFound if the program does not exist. Any thread.
absl::StatusOr<SubprocessResult> RunSubprocess(const std::vector<std::string>& words,
                                               const SubprocessOptions& options);

}  // namespace keelson
