#include "cluster/backup/container_command.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>

#include <csignal>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/files.h"
#include "base/owned_fd.h"
#include "cluster/drivers/engine/container_api.h"
#include "cluster/drivers/engine/exec_api.h"
#include "cluster/drivers/engine/frames.h"

namespace keelson::backup {
namespace {

constexpr size_t kCommandBuffer = 64 << 10;

// Sends as much of the input as the socket takes, and closes `input` at its end.
absl::Status SendInput(const OwnedFd& socket, OwnedFd& input, off_t& sent) {
  std::string part(kCommandBuffer, '\0');
  const ssize_t size = pread(input.get(), part.data(), part.size(), sent);
  if (size < 0) return absl::ErrnoToStatus(errno, "can't read the dump");
  const ssize_t taken = size == 0 ? 0
                                  : send(socket.get(), part.data(), static_cast<size_t>(size),
                                         MSG_NOSIGNAL | MSG_DONTWAIT);
  if (taken > 0) {
    sent += taken;
  } else if (taken == 0 || (errno != EAGAIN && errno != EINTR)) {
    shutdown(socket.get(), SHUT_WR);
    input = OwnedFd();
  }
  return absl::OkStatus();
}

absl::Status Exchange(const engine::Docker::Stream& stream, OwnedFd input,
                      const ContainerCommand& command, std::string* messages) {
  const OwnedFd socket(stream.descriptor);
  absl::Status result;
  engine::Frames frames(/*framed=*/true, [&](std::string_view text, bool is_error) {
    if (command.output && !is_error) {
      result = command.output(text);
    } else if (messages->append(text).size() > kCommandBuffer) {
      messages->erase(0, messages->size() - kCommandBuffer / 2);
    }
    return result.ok();
  });
  frames.Add(stream.early);
  std::string part(kCommandBuffer, '\0');
  for (off_t sent = 0; result.ok();) {
    if (command.cancelled()) return absl::CancelledError(command.name + " was cancelled");
    pollfd ready{socket.get(), static_cast<int16_t>(input.ok() ? POLLIN | POLLOUT : POLLIN), 0};
    if (poll(&ready, 1, 100) <= 0) continue;
    if (ready.revents == POLLOUT) {
      result = SendInput(socket, input, sent);
      continue;
    }
    const ssize_t size = read(socket.get(), part.data(), part.size());
    // The engine resets the connection if the command has ended before its input.
    if (size == 0 || (size < 0 && errno == ECONNRESET && !command.output)) break;
    if (size < 0) return absl::ErrnoToStatus(errno, "lost the output of " + command.name);
    frames.Add({part.data(), static_cast<size_t>(size)});
  }
  return result;
}

// The engine cannot end a command, and a dump that stays may hold locks of the database. The
// runtime gives each command a process group of its own.
void KillCommand(const engine::Docker& docker, const std::string& exec,
                 const std::string& container) {
  const auto process = docker.Run(engine::FindExecProcess(exec)).value_or(std::nullopt);
  if (!process) return;
  // The engine may count processes in another namespace.
  const auto groups = ReadFileContent(absl::StrCat("/proc/", *process, "/cgroup"));
  if (!absl::StrContains(groups.value_or(""), container)) return;
  const auto id = static_cast<pid_t>(*process);
  if (kill(-id, SIGKILL) != 0) kill(id, SIGKILL);
}

bool ListensOnTcp(int64_t process) {
  const auto has_listener = [process](const char* table) {
    return absl::StrContains(
        ReadFileContent(absl::StrCat("/proc/", process, "/net/", table)).value_or(""), ":0000 0A ");
  };
  return has_listener("tcp") || has_listener("tcp6");
}

}  // namespace

absl::Status RunInContainer(const engine::Docker& docker, const ContainerCommand& command,
                            std::string* messages) {
  OwnedFd input(command.input_file
                    ? open(command.input_file->c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW)
                    : -1);
  if (command.input_file && !input.ok()) return absl::ErrnoToStatus(errno, "can't open the dump");
  const engine::ExecOptions options{.command = command.words, .input = input.ok()};
  const auto exec = docker.Run(engine::CreateExec(command.container, options));
  const auto stream = exec.ok() ? engine::AttachToExec(docker, *exec, options) : exec.status();
  if (!stream.ok())
    return absl::FailedPreconditionError(
        absl::StrCat("can't start ", command.name, ": ", stream.status().message()));
  std::string said;
  if (absl::Status status = Exchange(*stream, std::move(input), command, &said); !status.ok()) {
    KillCommand(docker, *exec, command.container);
    return status;
  }
  *messages = std::string(absl::StripAsciiWhitespace(said));
  for (; !command.cancelled(); absl::SleepFor(absl::Milliseconds(50))) {
    const auto code = docker.Run(engine::InspectExec(*exec));
    if (!code.ok() || *code == 0) return code.status();
    if (!*code) continue;

    return absl::FailedPreconditionError(absl::StrCat(command.name, " exited with code ", **code));
  }
  KillCommand(docker, *exec, command.container);
  return absl::CancelledError(command.name + " was cancelled");
}

absl::Status AwaitService(const engine::Docker& docker, const std::string& container,
                          const Cancelled& cancelled, std::string* messages) {
  using Health = engine::Container::Health;
  for (absl::Time since = absl::Now(); !cancelled(); absl::SleepFor(absl::Milliseconds(100))) {
    const auto now = docker.Run(engine::InspectContainer(container));
    if (!now.ok()) return now.status();
    if (!now->is_active()) {
      *messages = docker.Run(engine::ReadLastOutput(container)).value_or(now->error);
      return absl::FailedPreconditionError(
          absl::StrCat("the service exited with code ", now->exit_code, " on the restored data"));
    }
    if (now->health == Health::kStarting) since = absl::Now();
    // A health check may fail for good without the network.
    const bool is_ready = (now->health == Health::kHealthy || now->health == Health::kNone) &&
                          ListensOnTcp(now->process);
    if (is_ready || absl::Now() - since > absl::Seconds(30)) return absl::OkStatus();
  }
  return absl::CancelledError("the trial was cancelled");
}

}  // namespace keelson::backup
