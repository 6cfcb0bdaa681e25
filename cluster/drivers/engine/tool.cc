#include "cluster/drivers/engine/tool.h"

#include "absl/strings/str_cat.h"
#include "base/subprocess.h"

namespace keelson::engine {

absl::Status RunTool(const std::vector<std::string>& words, const ToolOptions& options) {
  const auto result = RunSubprocess(words, {.variables = options.variables,
                                            .input = options.input,
                                            .on_output = options.take,
                                            .inherit_errors = options.shows_errors,
                                            .timeout = options.timeout});
  if (!result.ok()) return result.status();
  if (result->end == SubprocessResult::End::kSucceeded) return absl::OkStatus();
  if (result->end == SubprocessResult::End::kKilled) {
    return absl::CancelledError(absl::StrCat(words[0], " was ended before it was done"));
  }
  const std::string& last = result->last_error_line;
  return absl::FailedPreconditionError(
      absl::StrCat(words[0], " failed", last.empty() ? "" : ": ", last));
}

}  // namespace keelson::engine
