#include "base/subprocess.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <limits>
#include <system_error>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/os.h"
#include "base/owned_fd.h"
#include "base/spawn.h"

namespace keelson {
namespace {

// Unlike a pipe, a file in memory needs no reader or writer while the program runs.
OwnedFd MemoryFile(std::string_view content) {
  OwnedFd file = os::MemoryFile();
  if (!file.ok() || !file.WriteAll(content)) return OwnedFd();
  lseek(file.get(), 0, SEEK_SET);
  return file;
}

void ReadErrorLines(const OwnedFd& file, SubprocessResult* result) {
  constexpr off_t kMaxLine = 4096;
  const auto read_at = [&file](off_t offset) {
    std::string text(kMaxLine, '\0');
    const ssize_t count = pread(file.get(), text.data(), text.size(), offset);
    text.resize(static_cast<size_t>(std::max<ssize_t>(count, 0)));
    absl::StripAsciiWhitespace(&text);
    return text;
  };
  const std::string head = read_at(0);
  const std::string tail = read_at(std::max<off_t>(lseek(file.get(), 0, SEEK_END) - kMaxLine, 0));
  result->first_error_line = head.substr(0, head.find('\n'));
  result->last_error_line = tail.substr(tail.rfind('\n') + 1);
}

// Returns false at the deadline.
bool AwaitReadable(const OwnedFd& file, absl::Time deadline) {
  constexpr int64_t kMaxWait = std::numeric_limits<int>::max();
  while (true) {
    const int64_t left = absl::ToInt64Milliseconds(deadline - absl::Now());
    if (left <= 0) return false;
    pollfd request{.fd = file.get(), .events = POLLIN, .revents = 0};
    const int ready = poll(&request, 1, static_cast<int>(std::min(left, kMaxWait)));
    if (ready > 0) return true;
    if (ready < 0 && errno != EINTR) return false;
  }
}

// Returns true if the output was read to its end.
bool PassOutput(const OwnedFd& output, const SubprocessOptions& options, absl::Time deadline) {
  constexpr size_t kPartBytes = 256 << 10;
  std::string part(kPartBytes, '\0');
  while (AwaitReadable(output, deadline)) {
    const ssize_t count = read(output.get(), part.data(), part.size());
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) return count == 0;
    const std::string_view text(part.data(), static_cast<size_t>(count));
    if (options.on_output && !options.on_output(text)) return false;
  }
  return false;
}

// A program may close its output and keep running. Returns false if it runs at the deadline.
bool AwaitExit(pid_t child, absl::Time deadline) {
  const OwnedFd process = os::WatchExit(child);
  // Linux before 5.3 lacks the call. The deadline then covers the output only.
  return !process.ok() || AwaitReadable(process, deadline);
}

SubprocessResult::End Supervise(pid_t child, const OwnedFd& output,
                                const SubprocessOptions& options) {
  const absl::Time deadline = absl::Now() + options.timeout;
  const bool ended = PassOutput(output, options, deadline) && AwaitExit(child, deadline);
  if (!ended) kill(child, SIGKILL);
  int status = 0;
  while (waitpid(child, &status, 0) < 0 && errno == EINTR) {
  }
  if (!ended) return SubprocessResult::End::kKilled;
  return WIFEXITED(status) && WEXITSTATUS(status) == 0 ? SubprocessResult::End::kSucceeded
                                                       : SubprocessResult::End::kFailed;
}

}  // namespace

absl::StatusOr<SubprocessResult> RunSubprocess(const std::vector<std::string>& words,
                                               const SubprocessOptions& options) {
  const OwnedFd input = MemoryFile(options.input);
  const OwnedFd errors = MemoryFile("");
  int ends[2] = {-1, -1};
  if (!input.ok() || !errors.ok() || !os::Pipe(ends)) {
    return absl::ResourceExhaustedError(absl::StrCat("can't open the streams of ", words[0], ": ",
                                                     std::generic_category().message(errno)));
  }
  const OwnedFd output(ends[0]);
  OwnedFd write_end(ends[1]);
  SpawnOptions spawn{.executable = options.executable,
                     .variables = options.variables,
                     .inherit_environment = options.inherit_environment,
                     .input = input.get(),
                     .output = write_end.get()};
  if (!options.inherit_errors) spawn.errors = errors.get();
  pid_t child = 0;
  if (const int error = Spawner(words, spawn).Start(&child); error != 0) {
    return SpawnError(words[0], error);
  }
  write_end = OwnedFd();
  SubprocessResult result{.end = Supervise(child, output, options)};
  ReadErrorLines(errors, &result);
  return result;
}

}  // namespace keelson
