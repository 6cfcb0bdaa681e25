#include "kvctl/transfer/move_command.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/os.h"
#include "base/owned_fd.h"
#include "base/spawn.h"

namespace keelson::kvctl {

absl::Status RunMoveCommand(follow::World& world, const std::string& command,
                            absl::Duration timeout) {
  const absl::Duration deadline = world.Now() + timeout;
  const OwnedFd nothing(::open("/dev/null", O_RDONLY | O_CLOEXEC));
  // In a new session, a prompt for a password fails at once, instead of prolonging the pause.
  const Spawner spawner(
      {"/bin/sh", "-c", command},
      {.input = nothing.get(), .output = STDERR_FILENO, .group = SpawnOptions::Group::kNewSession});
  pid_t shell = 0;
  if (const int error = spawner.Start(&shell); error != 0) return SpawnError("/bin/sh", error);
  int status = -1;
  while (::waitpid(shell, &status, WNOHANG) == 0) {
    if (world.IsStopped() || world.Now() >= deadline) {
      ::kill(-shell, SIGKILL);
      os::Uninterrupted([&] { return ::waitpid(shell, &status, 0); });
      return absl::FailedPreconditionError(
          world.IsStopped() ? "the command of --move-clients was interrupted"
                            : "the command of --move-clients has exceeded --max-pause");
    }
    world.Wait(absl::Milliseconds(2));
  }
  if (WIFEXITED(status) && WEXITSTATUS(status) == 0) return absl::OkStatus();
  return absl::FailedPreconditionError("the command of --move-clients has failed");
}

}  // namespace keelson::kvctl
