#include "kvctl/locks/program_keeper.h"

#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "base/os.h"

namespace keelson::kvctl {
namespace {

// Where the keeper has its files once the program is started: it must keep open no other.
constexpr int kChannel = 0;
constexpr int kChildren = 1;

// What poll takes, and what can be added to a clock.
constexpr int64_t kLongestWait = 1 << 30;
constexpr int64_t kMostPatience = int64_t{1} << 50;

// A system that lets no process adopt orphans sends no signal when one ends.
constexpr int64_t kOrphanPollMs = 100;

int64_t NowMs() {
  timespec now = {};
  clock_gettime(CLOCK_MONOTONIC, &now);
  return int64_t{now.tv_sec} * 1000 + now.tv_nsec / 1'000'000;
}

class Keeper {
 public:
  Keeper(pid_t group, const KeeperTask& task) : group_(group), task_(task) {}

  [[noreturn]] void Run() {
    while (true) {
      pollfd files[] = {{.fd = kvctl_lives_ ? kChannel : -1, .events = POLLIN, .revents = 0},
                        {.fd = kChildren, .events = POLLIN, .revents = 0}};
      const int64_t longest = program_ended_ ? kOrphanPollMs : kLongestWait;
      const int64_t wait =
          ending() && !killed_ ? std::clamp<int64_t>(kill_at_ - NowMs(), 0, longest) : longest;
      poll(files, 2, static_cast<int>(wait));
      if (files[0].revents != 0) TakeOrder();
      if (files[1].revents != 0) Reap();
      if (ending() && !killed_ && NowMs() >= kill_at_) {
        killed_ = true;
        kill(-group_, SIGKILL);
      }
      if (program_ended_ && (!ending() || GroupIsGone())) {
        Report({KeeperReport::Kind::kEnded, status_});
        _exit(0);
      }
    }
  }

  static void Report(const KeeperReport& report) {
    send(kChannel, &report, sizeof(report), MSG_NOSIGNAL);
  }

 private:
  bool ending() const { return kill_at_ >= 0; }

  // Another error means that they run, but as somebody whom we may not end.
  bool GroupIsGone() const { return kill(-group_, 0) != 0 && errno == ESRCH; }

  void TakeOrder() {
    KeeperOrder order = {};
    kvctl_lives_ = recv(kChannel, &order, sizeof(order), MSG_WAITALL) == sizeof(order);
    End(kvctl_lives_ ? order.patience_ms : task_.patience_ms);
  }

  void End(int64_t patience_ms) {
    const int64_t at = NowMs() + std::min(patience_ms, kMostPatience);
    if (ending()) {
      kill_at_ = std::min(kill_at_, at);
      return;
    }
    kill_at_ = at;
    kill(-group_, SIGTERM);
    kill(-group_, SIGCONT);  // a stopped process hears nothing else
  }

  // Takes notice of all children that have ended or stopped, also of adopted ones.
  void Reap() {
    char ignored[1024];
    while (read(kChildren, ignored, sizeof(ignored)) > 0) {
    }
    int status = 0;
    for (pid_t pid = 0; (pid = waitpid(-1, &status, WNOHANG | WUNTRACED)) > 0;) {
      if (pid != group_) continue;
      if (WIFSTOPPED(status)) {
        Report({KeeperReport::Kind::kStopped, WSTOPSIG(status)});
        continue;
      }
      program_ended_ = true;
      status_ = WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
      if (task_.end_leftovers) End(task_.patience_ms);
    }
  }

  const pid_t group_;
  const KeeperTask& task_;
  bool kvctl_lives_ = true;
  bool program_ended_ = false;
  int status_ = 0;
  int64_t kill_at_ = -1;  // -1: nobody wants the group to end
  bool killed_ = false;
};

}  // namespace

void KeepProgram(int channel, const KeeperTask& task) {
  setpgid(0, 0);  // what is sent to kvctl's group is not for the keeper
  os::NameThisProcess("program-keeper");
  os::AdoptOrphans();
  signal(SIGCHLD, SIG_DFL);
  sigset_t all;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, nullptr);
  pid_t pid = -1;
  const int error = task.spawner->Start(&pid);
  dup2(channel, kChannel);
  os::CloseFrom(kChildren);
  os::SendChildSignalsTo(kChildren);
  if (error != 0) {
    Keeper::Report({KeeperReport::Kind::kNotStarted, error});
    _exit(0);
  }
  Keeper::Report({KeeperReport::Kind::kStarted, pid});
  Keeper(pid, task).Run();
}

}  // namespace keelson::kvctl
