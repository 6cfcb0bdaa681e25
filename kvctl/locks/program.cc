#include "kvctl/locks/program.h"

#include <signal.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <optional>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "kvctl/locks/program_keeper.h"
#include "kvctl/locks/terminal_job.h"

namespace keelson::kvctl {
namespace {

// Pointers into `words`, ended by null, as exec wants them.
std::vector<char*> Pointers(std::vector<std::string>& words) {
  std::vector<char*> pointers;
  for (std::string& word : words) pointers.push_back(word.data());
  pointers.push_back(nullptr);
  return pointers;
}

std::vector<std::string> EnvironmentWith(const std::vector<std::string>& variables) {
  std::vector<std::string> result = variables;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string text = *entry;
    const std::string start = text.substr(0, text.find('=') + 1);
    const bool replaced = std::any_of(
        variables.begin(), variables.end(),
        [&start](const std::string& variable) { return absl::StartsWith(variable, start); });
    if (!replaced) result.push_back(text);
  }
  return result;
}

// How the program starts: as the head of a new group, and with none of the signals blocked that
// kvctl waits for.
class Attributes {
 public:
  Attributes() {
    sigset_t none;
    sigemptyset(&none);
    posix_spawnattr_init(&attributes_);
    posix_spawnattr_setsigmask(&attributes_, &none);
    posix_spawnattr_setpgroup(&attributes_, 0);
    posix_spawnattr_setflags(&attributes_, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETPGROUP);
  }
  ~Attributes() { posix_spawnattr_destroy(&attributes_); }
  Attributes(const Attributes&) = delete;
  Attributes& operator=(const Attributes&) = delete;
  const posix_spawnattr_t* get() const { return &attributes_; }

 private:
  posix_spawnattr_t attributes_;
};

absl::Status NotStarted(const std::string& name, int error) {
  const std::string text = absl::StrCat("can't start ", name, ": ", std::strerror(error));
  return error == ENOENT ? absl::NotFoundError(text) : absl::FailedPreconditionError(text);
}

// The next report; none once the keeper is dead.
std::optional<KeeperReport> Hear(int channel) {
  KeeperReport report = {};
  ssize_t got = 0;
  do {
    got = recv(channel, &report, sizeof(report), 0);
  } while (got < 0 && errno == EINTR);
  if (got != sizeof(report)) return std::nullopt;
  return report;
}

}  // namespace

absl::StatusOr<std::unique_ptr<Program>> Program::Start(const std::vector<std::string>& words,
                                                        const ProgramOptions& options) {
  std::vector<std::string> arguments = words;
  std::vector<std::string> environment = EnvironmentWith(options.variables);
  const std::vector<char*> word_pointers = Pointers(arguments);
  const std::vector<char*> variable_pointers = Pointers(environment);
  const Attributes attributes;
  const KeeperTask task = {.words = word_pointers.data(),
                           .environment = variable_pointers.data(),
                           .attributes = attributes.get(),
                           .end_leftovers = options.end_leftovers,
                           .patience_ms = absl::ToInt64Milliseconds(options.patience)};
  int ends[2] = {-1, -1};
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) {
    return NotStarted(words[0], errno);
  }
  // Without the handlers of fork(): they belong to threads that the child does not have.
  const pid_t keeper = _Fork();
  if (keeper == 0) KeepProgram(ends[1], task);
  const int error = errno;
  close(ends[1]);
  if (keeper < 0) {
    close(ends[0]);
    return NotStarted(words[0], error);
  }
  std::unique_ptr<Program> program(new Program(keeper, ends[0]));
  const absl::Status started = program->Started(words[0]);
  if (!started.ok()) return started;
  return program;
}

absl::Status Program::Started(const std::string& name) {
  const auto report = Hear(channel_);
  if (report && report->kind == KeeperReport::Kind::kStarted) {
    group_ = report->value;
    return absl::OkStatus();
  }
  ended_ = true;
  return NotStarted(name, report ? report->value : ECHILD);
}

Program::~Program() {
  Wait();
  close(channel_);
  while (waitpid(keeper_, nullptr, 0) < 0 && errno == EINTR) {
  }
}

int Program::Wait() {
  if (ended_) return status_;
  TerminalJob job(group_);
  while (true) {
    const auto report = Hear(channel_);
    if (report && report->kind == KeeperReport::Kind::kStopped) {
      job.Stopped(report->value);
      continue;
    }
    ended_ = true;
    status_ = report ? report->value : 128 + SIGKILL;
    // Somebody has killed the keeper: nobody else would end the group.
    if (!report) kill(-group_, SIGKILL);
    return status_;
  }
}

void Program::End(absl::Duration patience) {
  const KeeperOrder order = {.patience_ms = absl::ToInt64Milliseconds(patience)};
  send(channel_, &order, sizeof(order), MSG_NOSIGNAL);
}

}  // namespace keelson::kvctl
