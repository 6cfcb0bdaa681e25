#include "cluster/drivers/restic/child.h"

#include <sched.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <climits>
#include <cstdlib>
#include <fstream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "base/os.h"
#include "base/spawn.h"

namespace keelson::restic {
namespace {

std::vector<char*> PointersTo(std::vector<std::string>& texts) {
  std::vector<char*> pointers;
  pointers.reserve(texts.size() + 1);
  for (std::string& text : texts) pointers.push_back(text.data());
  pointers.push_back(nullptr);
  return pointers;
}

std::string MarkedHostName() {
  constexpr size_t kMaxHostName = 64;  // the limit of Linux
  char name[kMaxHostName + 1] = {};
  if (gethostname(name, sizeof name) != 0) name[0] = '\0';
  return absl::StrCat(kOwnHostPrefix, name).substr(0, kMaxHostName);
}

// Runs between fork and exec, so it must not allocate.
bool PrepareChild(pid_t parent, const std::array<OwnedFd, 3>& streams, const char* directory,
                  const std::string& host) {
  os::DieWithParent();
  if (getppid() != parent || setsid() < 0) return false;
  for (int stream = STDIN_FILENO; stream <= STDERR_FILENO; ++stream) {
    if (dup2(streams[stream].get(), stream) < 0) return false;
  }
  // Without the privilege, the child's locks count as a user's, and expire after 30 minutes.
  os::UseOwnHostName(host);
  os::CloseFrom(STDERR_FILENO + 1);
  sigset_t none;
  sigemptyset(&none);
  return pthread_sigmask(SIG_SETMASK, &none, nullptr) == 0 && chdir(directory) == 0;
}

}  // namespace

std::optional<std::string> FindProgram(const std::string& name) {
  if (name.find('/') != std::string::npos) {
    return access(name.c_str(), X_OK) == 0 ? std::optional(name) : std::nullopt;
  }
  const char* const path = os::Variable("PATH");
  for (const auto directory : absl::StrSplit(path != nullptr ? path : "/usr/bin:/bin", ':')) {
    std::string file = absl::StrCat(directory, "/", name);
    if (file[0] == '/' && access(file.c_str(), X_OK) == 0) return file;
  }
  return std::nullopt;
}

absl::Status Child::Start(std::vector<std::string> words, std::vector<std::string> variables,
                          const std::string& directory) {
  const std::array<OwnedFd*, 3> ours = {&input_, &output_, &errors_};
  std::array<OwnedFd, 3> theirs;
  for (size_t i = 0; i < ours.size(); ++i) {
    int ends[2] = {-1, -1};
    if (!os::SocketPair(ends)) {
      return SpawnError(words[0], errno);
    }
    *ours[i] = OwnedFd(ends[0]);
    theirs[i] = OwnedFd(ends[1]);
  }
  const std::vector<char*> argv = PointersTo(words);
  const std::vector<char*> envp = PointersTo(variables);
  const pid_t parent = getpid();
  const std::string host = MarkedHostName();
  id_ = fork();
  if (id_ == 0) {
    if (PrepareChild(parent, theirs, directory.c_str(), host))
      execve(argv[0], argv.data(), envp.data());
    _exit(127);
  }
  return id_ < 0 ? SpawnError(words[0], errno) : absl::OkStatus();
}

Child::~Child() {
  if (id_ < 0 || ExitCode()) return;
  kill(id_, SIGINT);
  for (int i = 0; i < 300; ++i) {
    if (ExitCode()) return;
    absl::SleepFor(absl::Milliseconds(10));
  }
  kill(id_, SIGKILL);
  while (waitpid(id_, nullptr, 0) < 0 && errno == EINTR) {
  }
}

std::optional<int> Child::ExitCode() {
  if (exit_code_) return exit_code_;
  int status = 0;
  const pid_t reaped = waitpid(id_, &status, WNOHANG);
  if (reaped < 0) exit_code_ = 255;
  if (reaped > 0) exit_code_ = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
  return exit_code_;
}

std::optional<Child::Traffic> Child::ReadTraffic() const {
  std::ifstream file(absl::StrCat("/proc/", id_, "/io"));
  std::string label;
  Traffic traffic;
  if (!(file >> label >> traffic.read >> label >> traffic.written)) return std::nullopt;
  return traffic;
}

}  // namespace keelson::restic
