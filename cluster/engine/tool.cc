#include "cluster/engine/tool.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <limits>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/owned_fd.h"

namespace keelson::engine {
namespace {

OwnedFd FileInMemory(std::string_view content) {
  OwnedFd file(memfd_create("keelson-tool", MFD_CLOEXEC));
  while (file.ok() && !content.empty()) {
    const ssize_t written = write(file.get(), content.data(), content.size());
    if (written <= 0) return OwnedFd();
    content.remove_prefix(static_cast<size_t>(written));
  }
  if (file.ok()) lseek(file.get(), 0, SEEK_SET);
  return file;
}

std::string LastLineOf(const OwnedFd& file) {
  constexpr off_t kLongest = 4096;
  char text[kLongest];
  const off_t size = std::max<off_t>(lseek(file.get(), 0, SEEK_END), 0);
  const ssize_t count = pread(file.get(), text, kLongest, std::max<off_t>(size - kLongest, 0));
  const absl::string_view all = absl::StripAsciiWhitespace(
      absl::string_view(text, static_cast<size_t>(std::max<ssize_t>(count, 0))));
  return std::string(all.substr(all.rfind('\n') + 1));
}

std::vector<char*> Pointers(std::vector<std::string>& words) {
  std::vector<char*> pointers;
  for (std::string& word : words) pointers.push_back(word.data());
  return pointers;
}

int Spawn(std::vector<std::string> words, std::vector<std::string> variables, int input, int output,
          int errors, pid_t* child) {
  std::vector<char*> arguments = Pointers(words);
  arguments.push_back(nullptr);
  // The first of two variables with one name counts.
  std::vector<char*> environment = Pointers(variables);
  for (char** entry = environ; *entry != nullptr; ++entry) environment.push_back(*entry);
  environment.push_back(nullptr);
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO);
  posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
  if (errors >= 0) posix_spawn_file_actions_adddup2(&actions, errors, STDERR_FILENO);
  // This process may block signals that end a child.
  posix_spawnattr_t attributes;
  sigset_t none;
  sigemptyset(&none);
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setsigmask(&attributes, &none);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
  const int error = posix_spawnp(child, words[0].c_str(), &actions, &attributes, arguments.data(),
                                 environment.data());
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&actions);
  return error;
}

// Gives the output to `take` until its end. False if it ended before that.
bool ReadAll(const OwnedFd& output, const ToolOptions& options) {
  constexpr size_t kPartBytes = 256 << 10;
  const absl::Time deadline = absl::Now() + options.timeout;
  std::string part(kPartBytes, '\0');
  while (true) {
    const int64_t left =
        options.timeout == absl::InfiniteDuration()
            ? -1
            : std::max<int64_t>(absl::ToInt64Milliseconds(deadline - absl::Now()), 0);
    pollfd ready{output.get(), POLLIN, 0};
    const int64_t longest = std::numeric_limits<int>::max();
    const int polled = poll(&ready, 1, static_cast<int>(std::min(left, longest)));
    if (polled < 0 && errno == EINTR) continue;
    if (polled <= 0) return false;
    const ssize_t count = read(output.get(), part.data(), part.size());
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) return count == 0;
    const std::string_view text(part.data(), static_cast<size_t>(count));
    if (options.take && !options.take(text)) return false;
  }
}

}  // namespace

absl::Status RunTool(const std::vector<std::string>& words, const ToolOptions& options) {
  const OwnedFd input = FileInMemory(options.input);
  const OwnedFd errors = options.shows_errors ? OwnedFd() : FileInMemory("");
  int ends[2] = {-1, -1};
  if (!input.ok() || pipe2(ends, O_CLOEXEC) != 0) {
    return absl::ResourceExhaustedError("no more files can be opened");
  }
  const OwnedFd output(ends[0]);
  pid_t child = 0;
  int error = 0;
  {
    const OwnedFd their_end(ends[1]);
    error = Spawn(words, options.variables, input.get(), their_end.get(), errors.get(), &child);
  }
  if (error != 0) {
    const std::string text = absl::StrCat("can't start ", words[0], ": ", std::strerror(error));
    return error == ENOENT ? absl::NotFoundError(text) : absl::FailedPreconditionError(text);
  }
  const bool whole = ReadAll(output, options);
  if (!whole) kill(child, SIGKILL);
  int status = 0;
  while (waitpid(child, &status, 0) < 0 && errno == EINTR) {
  }
  if (!whole) return absl::CancelledError(absl::StrCat(words[0], " was ended before it was done"));
  if (WIFEXITED(status) && WEXITSTATUS(status) == 0) return absl::OkStatus();
  const std::string last = errors.ok() ? LastLineOf(errors) : "";
  return absl::FailedPreconditionError(
      absl::StrCat(words[0], " failed", last.empty() ? "" : ": ", last));
}

}  // namespace keelson::engine
