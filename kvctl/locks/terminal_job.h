// What a shell does for its jobs, done for a program in a process group of its own: Ctrl-Z stops it
// together with kvctl, and it gets the terminal when it reads from it.
#pragma once

#include <sys/types.h>

namespace keelson::kvctl {

// One thread. Ctrl-Z reaches the group that began last.
class TerminalJob {
 public:
  explicit TerminalJob(pid_t group);
  // Takes the terminal back if the group has it.
  ~TerminalJob();
  TerminalJob(const TerminalJob&) = delete;
  TerminalJob& operator=(const TerminalJob&) = delete;

  // To be called when `signal` has stopped the program. Gives it the terminal if that is what it
  // waits for, else stops kvctl, too; returns once the program runs again. A SIGSTOP is nobody's
  // but the sender's: nothing happens.
  void Stopped(int signal);

 private:
  const pid_t group_;
};

}  // namespace keelson::kvctl
