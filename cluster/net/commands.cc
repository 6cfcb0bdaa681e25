#include "cluster/net/commands.h"

#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/os.h"
#include "base/spawn.h"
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

class RunningProgram final : public Commands::Running {
 public:
  RunningProgram(pid_t process, OwnedFd input) : process_(process), input_(std::move(input)) {}
  ~RunningProgram() override {
    if (is_reaped_) return;
    ::kill(process_, SIGKILL);
    os::Uninterrupted([this] { return ::waitpid(process_, nullptr, 0); });
  }

  bool HasEnded() override {
    if (!is_reaped_) is_reaped_ = ::waitpid(process_, nullptr, WNOHANG) != 0;
    return is_reaped_;
  }

 private:
  const pid_t process_;
  const OwnedFd input_;
  bool is_reaped_ = false;
};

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
                                            .timeout = absl::Seconds(10)});
  if (!result.ok()) return result.status();
  if (result->end == SubprocessResult::End::kSucceeded) return output;
  const bool killed = result->end == SubprocessResult::End::kKilled;
  return absl::FailedPreconditionError(
      absl::StrCat(absl::StrJoin(words, " "), ": ",
                   killed ? "ended after ten seconds" : result->first_error_line));
}

absl::StatusOr<std::unique_ptr<Commands::Running>> SystemCommands::Start(
    const std::vector<std::string>& words, std::string_view input) {
  const std::string program = FindProgram(words[0]);
  if (program.empty()) return NotInstalled(words[0]);
  int ends[2];
  if (!os::Pipe(ends)) return SpawnError(program, errno);
  const OwnedFd read_end(ends[0]);
  OwnedFd write_end(ends[1]);
  const OwnedFd nowhere(::open("/dev/null", O_WRONLY | O_CLOEXEC));
  if (!nowhere.ok() || !write_end.WriteAll(input)) return SpawnError(program, errno);
  // An interactive program would write its history into HOME, or into the working directory.
  std::vector<std::string> variables = ProgramVariables();
  variables.emplace_back("HOME=/dev/null");
  const Spawner spawner(words, {.executable = program,
                                .variables = variables,
                                .inherit_environment = false,
                                .input = read_end.get(),
                                .output = nowhere.get(),
                                .errors = nowhere.get()});
  pid_t process = 0;
  if (const int error = spawner.Start(&process); error != 0) return SpawnError(program, error);
  return std::unique_ptr<Running>(std::make_unique<RunningProgram>(process, std::move(write_end)));
}

}  // namespace keelson::net
