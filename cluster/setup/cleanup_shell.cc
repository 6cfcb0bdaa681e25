#include "cluster/setup/cleanup_shell.h"

#include <sys/wait.h>

#include <cstdlib>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "base/os.h"
#include "base/spawn.h"
#include "base/try.h"

namespace keelson::setup {

absl::StatusOr<Pipe> OpenPipe() {
  int ends[2];
  if (!os::Pipe(ends)) {
    return absl::FailedPreconditionError("cannot create a pipe on this computer: " +
                                         std::generic_category().message(errno));
  }
  return Pipe{OwnedFd(ends[0]), OwnedFd(ends[1])};
}

absl::StatusOr<std::string> CreateSocketDirectory() {
  std::string directory = "/tmp/kvctl-XXXXXX";  // $TMPDIR may be too long for a socket.
  if (mkdtemp(directory.data()) != nullptr) return directory;
  return absl::FailedPreconditionError("cannot create a directory in /tmp of this computer");
}

absl::StatusOr<std::unique_ptr<CleanupShell>> CleanupShell::Start(const Script& script) {
  const std::string text = absl::StrCat(
      "trap '' INT QUIT HUP; exec >/dev/null\n", script.start,
      "\ntrap '' TERM; exec 2>/dev/null; read -r line; exec </dev/null\n", script.cleanup);
  std::vector<std::string> words = {"/bin/sh", "-c", text, "sh"};
  words.insert(words.end(), script.arguments.begin(), script.arguments.end());
  KEELSON_TRY_VALUE(input, OpenPipe());
  const Spawner spawner(words, {.input = input.read_end.get(), .errors = script.errors});
  pid_t shell = 0;
  if (const int error = spawner.Start(&shell); error != 0) return SpawnError(words[0], error);
  return std::unique_ptr<CleanupShell>(new CleanupShell(shell, std::move(input.write_end)));
}

CleanupShell::CleanupShell(pid_t shell, OwnedFd input) : shell_(shell), input_(std::move(input)) {}

CleanupShell::~CleanupShell() {
  input_ = OwnedFd();
  os::Uninterrupted([this] { return waitpid(shell_, nullptr, 0); });
}

}  // namespace keelson::setup
