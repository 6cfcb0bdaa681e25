#include "kvctl/locks/terminal_job.h"

#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>

namespace keelson::kvctl {
namespace {

// The group that is stopped in place of kvctl; 0: none.
std::atomic<pid_t> stoppable = 0;

// kvctl itself stops once the program has: the program must not run on while the lease that it
// depends on is not renewed.
void PassOn(int signal) {
  const int error = errno;
  if (const pid_t group = stoppable.load(); group > 0) kill(-group, signal);
  errno = error;
}

// Makes `to` the foreground group of the terminal if `from` is it. False if it is not.
bool HandOver(pid_t from, pid_t to) {
  const int terminal = open("/dev/tty", O_RDWR | O_CLOEXEC);
  if (terminal < 0) return false;
  // Who is in the background would be stopped for it.
  sigset_t output;
  sigset_t before;
  sigemptyset(&output);
  sigaddset(&output, SIGTTOU);
  pthread_sigmask(SIG_BLOCK, &output, &before);
  const bool done = tcgetpgrp(terminal) == from && tcsetpgrp(terminal, to) == 0;
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  close(terminal);
  return done;
}

}  // namespace

TerminalJob::TerminalJob(pid_t group) : group_(group) {
  stoppable = group;
  struct sigaction now = {};
  if (sigaction(SIGTSTP, nullptr, &now) != 0 || now.sa_handler != SIG_DFL) return;
  now.sa_handler = PassOn;
  now.sa_flags = SA_RESTART;
  sigaction(SIGTSTP, &now, nullptr);
}

TerminalJob::~TerminalJob() {
  pid_t mine = group_;
  if (stoppable.compare_exchange_strong(mine, 0)) {
    struct sigaction now = {};
    if (sigaction(SIGTSTP, nullptr, &now) == 0 && now.sa_handler == PassOn) {
      signal(SIGTSTP, SIG_DFL);
    }
  }
  HandOver(group_, getpgrp());
}

void TerminalJob::Stopped(int signal) {
  if (signal == SIGSTOP) return;
  const bool wants_terminal = signal == SIGTTIN || signal == SIGTTOU;
  if (!wants_terminal || !HandOver(getpgrp(), group_)) raise(SIGSTOP);
  kill(-group_, SIGCONT);
}

}  // namespace keelson::kvctl
