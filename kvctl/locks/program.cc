#include "kvctl/locks/program.h"

#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <optional>

#include "base/os.h"
#include "base/spawn.h"
#include "kvctl/locks/program_keeper.h"
#include "kvctl/locks/terminal_job.h"

namespace keelson::kvctl {
namespace {

// The next report; none once the keeper is dead.
std::optional<KeeperReport> Hear(int channel) {
  KeeperReport report = {};
  ssize_t got = 0;
  do {
    got = recv(channel, &report, sizeof(report), MSG_WAITALL);
  } while (got < 0 && errno == EINTR);
  if (got != sizeof(report)) return std::nullopt;
  return report;
}

}  // namespace

absl::StatusOr<std::unique_ptr<Program>> Program::Start(const std::vector<std::string>& words,
                                                        const ProgramOptions& options) {
  // The program gets the descriptors that the user's shell gave to kvctl.
  const Spawner spawner(words, {.variables = options.variables,
                                .inherit_descriptors = true,
                                .group = SpawnOptions::Group::kNewGroup});
  const KeeperTask task = {.spawner = &spawner,
                           .end_leftovers = options.end_leftovers,
                           .patience_ms = absl::ToInt64Milliseconds(options.patience)};
  int ends[2] = {-1, -1};
  if (!os::SocketPair(ends)) {
    return SpawnError(words[0], errno);
  }
  const pid_t keeper = os::ForkAlone();
  if (keeper == 0) KeepProgram(ends[1], task);
  const int error = errno;
  close(ends[1]);
  if (keeper < 0) {
    close(ends[0]);
    return SpawnError(words[0], error);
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
  return SpawnError(name, report ? report->value : ECHILD);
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
