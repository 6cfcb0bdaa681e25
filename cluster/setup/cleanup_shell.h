// A shell that cleans up after this process, even if the process is killed.
#pragma once

#include <sys/types.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/owned_fd.h"

namespace keelson::setup {

struct Pipe {
  OwnedFd read_end;
  OwnedFd write_end;
};
absl::StatusOr<Pipe> OpenPipe();

// Creates a directory that only this user can enter, with a path short enough for sockets.
absl::StatusOr<std::string> CreateSocketDirectory();

class CleanupShell {
 public:
  struct Script {
    // Runs at once. Its programs can ask on the terminal, and ignore Ctrl-C, because an interrupted
    // command may still need them.
    std::string start = {};
    std::string cleanup = {};  // Runs when the object is destroyed or the process ends.
    std::vector<std::string> arguments = {};
    std::optional<int> errors = {};  // The standard error of `start`.
  };

  static absl::StatusOr<std::unique_ptr<CleanupShell>> Start(const Script& script);
  // Waits for the cleanup.
  ~CleanupShell();
  CleanupShell(const CleanupShell&) = delete;
  CleanupShell& operator=(const CleanupShell&) = delete;

 private:
  CleanupShell(pid_t shell, OwnedFd input);

  const pid_t shell_;
  OwnedFd input_;  // The shell waits for the end of this pipe.
};

}  // namespace keelson::setup
