#include "cluster/net/commands.h"

#include <unistd.h>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/subprocess.h"

namespace keelson::net {
namespace {

// A service's PATH often lacks the folders in which these programs are.
std::string FindProgram(const std::string& name) {
  for (const char* const folder :
       {"/usr/sbin/", "/sbin/", "/usr/bin/", "/bin/", "/usr/local/sbin/", "/usr/local/bin/"}) {
    std::string path = folder + name;
    if (::access(path.c_str(), X_OK) == 0) return path;
  }
  return "";
}

std::vector<std::string> ProgramVariables() {
  return {"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL=C"};
}

absl::Status NotInstalled(const std::string& name) {
  return absl::NotFoundError(absl::StrCat("the program \"", name, "\" is not installed"));
}

}  // namespace

absl::StatusOr<std::string> SystemCommands::Run(const std::vector<std::string>& words,
                                                std::string_view input) {
  const std::string program = FindProgram(words[0]);
  if (program.empty()) return NotInstalled(words[0]);
  std::string output;
  const auto collect = [&output](std::string_view part) {
    output += part;
    return true;
  };
  const auto result = RunSubprocess(words, {.executable = program,
                                            .variables = ProgramVariables(),
                                            .inherit_environment = false,
                                            .input = input,
                                            .on_output = collect,
                                            .timeout = timeout_});
  if (!result.ok()) return result.status();
  if (result->end == SubprocessResult::End::kSucceeded) return output;
  const bool killed = result->end == SubprocessResult::End::kKilled;
  return absl::FailedPreconditionError(absl::StrCat(
      absl::StrJoin(words, " "), ": ",
      killed ? "ended after " + absl::FormatDuration(timeout_) : result->first_error_line));
}

}  // namespace keelson::net
