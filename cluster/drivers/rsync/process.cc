#include "cluster/drivers/rsync/process.h"

#include <sys/socket.h>
#include <sys/wait.h>

#include <algorithm>
#include <bit>
#include <csignal>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/os.h"
#include "base/spawn.h"
#include "base/subprocess.h"

namespace keelson::rsync {
namespace {

// Links, hard links, owners, devices, times, modes, ACLs and extended attributes, recursively.
constexpr char kPreserveAll[] = "-lHogDtpAXr";

void AddSharedOptions(const PassOptions& options, std::vector<std::string>& words) {
  words.emplace_back("--numeric-ids");
  if (options.sparse) words.emplace_back("--sparse");
  if (options.bandwidth)
    words.push_back(absl::StrCat("--bwlimit=", std::max<int64_t>(*options.bandwidth / 1024, 1)));
}

// A database changes single pages all over its files. rsync's own block, the square root of a
// file's size, spans several of them, and rsync searches a changed block byte by byte. The sender
// keeps the checksums of a file in memory, so the blocks of a large tree are larger.
uint64_t BlockSizeFor(uint64_t tree_bytes) {
  constexpr uint64_t kPage = 8192;
  constexpr uint64_t kLargestOfRsync = 128 << 10;
  constexpr uint64_t kMaxBlocks = 1 << 20;
  return std::clamp(std::bit_ceil(tree_bytes / kMaxBlocks), kPage, kLargestOfRsync);
}

// The exit codes are those of rsync(1).
absl::Status StatusOfExit(int code, const std::string& errors) {
  if (code == 0) return absl::OkStatus();
  const std::string message = errors.empty() ? absl::StrCat("rsync ended with ", code)
                                             : errors.substr(0, errors.find('\n'));
  if (absl::StrContains(errors, "No space left") || absl::StrContains(errors, "quota exceeded"))
    return absl::ResourceExhaustedError(message);
  if (absl::StrContains(errors, "not supported")) return absl::FailedPreconditionError(message);
  if (code == 23 || code == 24) return absl::AbortedError(message);
  if (code == 10 || code == 12 || code == 20 || code > 128) return absl::UnavailableError(message);
  return absl::FailedPreconditionError(message);
}

}  // namespace

absl::Status CheckInstalled() {
  // Version 3.2 introduced this option together with the capabilities that the sender assumes.
  const auto result =
      RunSubprocess({"rsync", "--open-noatime", "--version"}, {.timeout = absl::Seconds(30)});
  if (result.ok() && result->end == SubprocessResult::End::kSucceeded) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "rsync 3.2 or later is not installed; install the package rsync");
}

absl::StatusOr<std::unique_ptr<Process>> Process::StartSender(const std::string& path,
                                                              const PassOptions& options) {
  KEELSON_CHECK(path.starts_with('/'), "rsync cannot take an absolute path for an option");
  // The letters after `e` are the capabilities that every client from 3.2 on announces.
  std::vector<std::string> words = {"rsync", "--server", "--sender",
                                    absl::StrCat(kPreserveAll, "e.LsfxCIvu")};
  AddSharedOptions(options, words);
  // With this flag, the sender suits a receiver that writes in place as well as one that does not.
  words.emplace_back("--inplace");
  words.insert(words.end(), {".", options.is_file ? path : path + "/"});
  return Start(std::move(words), std::nullopt);
}

absl::StatusOr<std::unique_ptr<Process>> Process::StartReceiver(const std::string& path,
                                                                const PassOptions& options,
                                                                const OwnedFd& lock) {
  KEELSON_CHECK(path.starts_with('/'), "rsync cannot take an absolute path for an option");
  // rsync reaches its peer only through a program. That one relays to the socket, descriptor 3.
  std::vector<std::string> words = {"sh",
                                    "-c",
                                    R"(exec "$@" 3<&0 4>&1 </dev/null >/dev/null)",
                                    "sh",
                                    "rsync",
                                    "--rsh=sh -c 'exec 5<&0; cat <&5 >&3 & exec cat <&3'",
                                    "--blocking-io",
                                    kPreserveAll,
                                    "--no-inc-recursive",
                                    "--modify-window=-1"};
  words.push_back(absl::StrCat("--block-size=", BlockSizeFor(options.tree_bytes)));
  AddSharedOptions(options, words);
  if (options.size_only) words.emplace_back("--size-only");
  // With both --sparse and --inplace, rsync before 3.3 leaves the old bytes in place of zeros at
  // the end of a file, and exits with 0. With --size-only, it overwrites only a file that has
  // changed since the listing, and the next pass compares that file in any case.
  words.emplace_back(options.sparse && !options.size_only ? "--partial" : "--inplace");
  if (options.is_file) {
    words.insert(words.end(), {"source:*", path});
  } else {
    words.insert(words.end(), {"--delete-before", "source:./", path + "/"});
  }
  return Start(std::move(words), lock.get());
}

absl::StatusOr<std::unique_ptr<Process>> Process::Start(std::vector<std::string> words,
                                                        std::optional<int> output) {
  std::unique_ptr<Process> process(new Process);
  process->errors_ = os::MemoryFile();
  int ends[2];
  if (!process->errors_.ok() || !os::SocketPair(ends)) return SpawnError("rsync", errno);
  process->socket_ = OwnedFd(ends[0]);
  const OwnedFd other(ends[1]);
  const Spawner spawner(std::move(words), {.variables = {"LC_ALL=C"},
                                           .input = other.get(),
                                           .output = output.value_or(other.get()),
                                           .errors = process->errors_.get(),
                                           .group = SpawnOptions::Group::kNewGroup});
  pid_t pid = 0;
  if (const int error = spawner.Start(&pid); error != 0) return SpawnError("rsync", error);
  process->pid_ = pid;
  return process;
}

Process::~Process() {
  if (!pid_) return;
  kill(-*pid_, SIGKILL);
  Wait().IgnoreError();
}

std::string Process::Read() const {
  char buffer[256 << 10];
  const ssize_t size =
      os::Uninterrupted([&] { return recv(socket_.get(), buffer, sizeof buffer, 0); });
  return {buffer, static_cast<size_t>(std::max<ssize_t>(size, 0))};
}

bool Process::Write(std::string_view bytes) const {
  while (!bytes.empty()) {
    const ssize_t sent = os::Uninterrupted(
        [&] { return send(socket_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL); });
    if (sent <= 0) return false;
    bytes.remove_prefix(static_cast<size_t>(sent));
  }
  return true;
}

void Process::EndInput() const { shutdown(socket_.get(), SHUT_WR); }
void Process::Disconnect() const { shutdown(socket_.get(), SHUT_RDWR); }

absl::Status Process::Wait() {
  KEELSON_CHECK(pid_.has_value(), "a process is awaited once");
  const pid_t pid = *std::exchange(pid_, std::nullopt);
  int state = 0;
  if (os::Uninterrupted([&] { return waitpid(pid, &state, 0); }) != pid)
    return absl::UnknownError("the exit code of rsync is unknown");
  char errors[4096];
  const ssize_t size = std::max<ssize_t>(pread(errors_.get(), errors, sizeof errors, 0), 0);
  return StatusOfExit(WIFEXITED(state) ? WEXITSTATUS(state) : 128 + WTERMSIG(state),
                      std::string(errors, static_cast<size_t>(size)));
}

}  // namespace keelson::rsync
