// A program that a command starts, with all that it starts in turn: they are one process group,
// which ends before kvctl lets go of what it held, and also if kvctl is killed.
#pragma once

#include <sys/types.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace keelson::kvctl {

struct ProgramOptions {
  // "NAME=value", in place of such a name in kvctl's own environment.
  std::vector<std::string> variables = {};
  // End what the program leaves running in its group when it ends itself.
  bool end_leftovers = false;
  // From SIGTERM to SIGKILL, for leftovers and if kvctl dies.
  absl::Duration patience = absl::Seconds(5);
};

// Wait is for one thread; End for any.
class Program {
 public:
  // Starts words[0] (found in $PATH) with kvctl's own input and outputs. NotFound or
  // FailedPrecondition says why it can't be started. REQUIRES: `words` is not empty.
  static absl::StatusOr<std::unique_ptr<Program>> Start(const std::vector<std::string>& words,
                                                        const ProgramOptions& options = {});
  // Waits for its end first.
  ~Program();
  Program(const Program&) = delete;
  Program& operator=(const Program&) = delete;

  // Waits until it has ended, after End() or with `end_leftovers` until its whole group has. Its
  // exit status, as a shell has it: 128 + n for the end by signal n.
  int Wait();

  // Sends SIGTERM to the group now and SIGKILL after `patience`; of several calls the earliest end
  // counts. Does not block.
  void End(absl::Duration patience);

 private:
  Program(pid_t keeper, int channel) : keeper_(keeper), channel_(channel) {}
  // Waits until the keeper says whether `name` was started.
  absl::Status Started(const std::string& name);

  const pid_t keeper_;
  const int channel_;  // to the keeper
  pid_t group_ = -1;
  bool ended_ = false;
  int status_ = 0;
};

}  // namespace keelson::kvctl
