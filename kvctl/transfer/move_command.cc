#include "kvctl/transfer/move_command.h"

#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>

#include "base/os.h"
#include "base/owned_fd.h"
#include "base/spawn.h"

namespace keelson::kvctl {
namespace {

// Kills the group if its input ends without a line. A command that outlived a killed kvctl could
// stop the source after an abort.
constexpr char kGuardedCommand[] = R"(exec 3<&0 </dev/null
( (read -r _ <&3 || kill -KILL 0) >/dev/null 2>&1 & )
exec /bin/sh -c "$1" 3<&-)";

}  // namespace

absl::Status RunMoveCommand(follow::World& world, const std::string& command,
                            absl::Duration timeout) {
  const absl::Duration deadline = world.Now() + timeout;
  int ends[2] = {-1, -1};
  if (!os::Pipe(ends)) return SpawnError("/bin/sh", errno);
  const OwnedFd guard_input(ends[0]);
  const OwnedFd lifeline(ends[1]);
  // In a new session, a prompt for a password fails at once, instead of prolonging the pause.
  const Spawner spawner({"/bin/sh", "-c", kGuardedCommand, "sh", command},
                        {.input = guard_input.get(),
                         .output = STDERR_FILENO,
                         .group = SpawnOptions::Group::kNewSession});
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
  (void)lifeline.WriteAll("\n");
  if (WIFEXITED(status) && WEXITSTATUS(status) == 0) return absl::OkStatus();
  return absl::FailedPreconditionError("the command of --move-clients has failed");
}

}  // namespace keelson::kvctl
