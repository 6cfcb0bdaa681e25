#include "cluster/api/exec_session.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/try.h"
#include "cluster/drivers/engine/container_api.h"
#include "cluster/drivers/engine/exec_api.h"
#include "cluster/drivers/engine/frames.h"

namespace keelson::api {
namespace {

namespace v1 = agents::v1;

// A connection to a process in a container.
struct Session {
  std::string container = {};
  std::optional<std::string> exec = {};  // unset for the container's main process
  engine::Docker::Stream stream = {};
};

absl::StatusOr<Session> StartProcess(const engine::Docker& docker, const v1::ExecStart& start) {
  engine::ExecOptions options{
      .command = {start.words().begin(), start.words().end()},
      .environment = {start.environment().begin(), start.environment().end()},
      .input = start.input(),
      .terminal = start.terminal()};
  if (!start.user().empty()) options.user = start.user();
  if (!start.directory().empty()) options.working_directory = start.directory();
  KEELSON_TRY_VALUE(exec, docker.Run(engine::CreateExec(start.container(), options)));
  KEELSON_TRY_VALUE(stream, engine::AttachToExec(docker, exec, options));
  return Session{start.container(), exec, std::move(stream)};
}

absl::StatusOr<Session> Attach(const engine::Docker& docker, const v1::ExecStart& start) {
  KEELSON_TRY_VALUE(stream, engine::AttachToContainer(
                                docker, start.container(),
                                start.input() ? engine::Input::kOpen : engine::Input::kClosed));
  return Session{start.container(), std::nullopt, std::move(stream)};
}

// Returns false if a read would block for ever: the engine never closes the stream of a container
// that had exited before the attachment.
bool AwaitOutput(const engine::Docker& docker, const Session& session) {
  constexpr int kPollMillis = 300;
  pollfd output{.fd = session.stream.descriptor, .events = POLLIN, .revents = 0};
  while (!session.exec && poll(&output, 1, kPollMillis) == 0) {
    const auto container = docker.Run(engine::InspectContainer(session.container));
    if (!container.ok() || !container->is_active()) return poll(&output, 1, 0) != 0;
  }
  return true;
}

// REQUIRES: the output has ended.
absl::StatusOr<int64_t> ExitCodeOf(const engine::Docker& docker, const Session& session,
                                   bool terminal) {
  if (!session.exec) return docker.Run(engine::WaitForContainer(session.container));
  constexpr int kMaxPolls = 40;
  for (int polls = 0; polls < kMaxPolls; ++polls) {
    KEELSON_TRY_VALUE(code, docker.Run(engine::InspectExec(*session.exec)));
    // The user of a terminal may have detached from the process.
    if (code || terminal) return code.value_or(0);
    absl::SleepFor(absl::Milliseconds(50));
  }
  return absl::UnknownError("the output has ended before the process");
}

// The output also ends with the engine, and is then incomplete.
v1::ExecOutput LastMessageOf(const absl::StatusOr<int64_t>& exit_code) {
  constexpr int kEngineFailed = 125;  // as in `docker run`
  v1::ExecOutput last;
  last.set_ended(true);
  last.set_exit_code(static_cast<int32_t>(exit_code.value_or(kEngineFailed)));
  if (exit_code.ok()) return last;
  last.set_error(absl::StrCat("kvagent: the exit code is unknown, and the output may be cut off: ",
                              exit_code.status().message(), "\n"));
  return last;
}

// Forwards the caller's messages until the caller closes its side.
void ForwardInput(const engine::Docker& docker, const Session& session, ExecStream& stream) {
  const int descriptor = session.stream.descriptor;
  v1::ExecInput message;
  while (stream.Read(&message)) {
    std::string_view rest = message.input();
    while (!rest.empty()) {
      const ssize_t count = send(descriptor, rest.data(), rest.size(), MSG_NOSIGNAL);
      if (count <= 0) return;
      rest.remove_prefix(static_cast<size_t>(count));
    }
    if (message.end()) shutdown(descriptor, SHUT_WR);
    if (!message.has_size()) continue;
    const engine::TerminalSize size{message.size().rows(), message.size().columns()};
    const auto resize = session.exec ? engine::ResizeExec(*session.exec, size)
                                     : engine::ResizeContainer(session.container, size);
    docker.Run(resize).IgnoreError();
  }
  // The caller has disconnected, so the output has no reader either.
  shutdown(descriptor, SHUT_RDWR);
}

}  // namespace

absl::Status RunInContainer(const engine::Docker& docker, const v1::ExecStart& start,
                            ExecStream& stream) {
  KEELSON_TRY_VALUE(session, start.attach() ? Attach(docker, start) : StartProcess(docker, start));
  const int descriptor = session.stream.descriptor;
  std::thread input([&] { ForwardInput(docker, session, stream); });
  engine::Frames output(!start.terminal(), [&stream](std::string_view text, bool error) {
    v1::ExecOutput message;
    (error ? message.mutable_error() : message.mutable_output())->assign(text);
    return stream.Write(message);
  });
  bool connected = output.Add(session.stream.early);
  while (connected && AwaitOutput(docker, session)) {
    char part[16384];
    const ssize_t count = recv(descriptor, part, sizeof(part), 0);
    if (count <= 0) break;
    connected = output.Add({part, static_cast<size_t>(count)});
  }
  stream.Write(LastMessageOf(ExitCodeOf(docker, session, start.terminal())));
  shutdown(descriptor, SHUT_RDWR);
  // The caller closes its side when it receives the exit code.
  input.join();
  close(descriptor);
  return absl::OkStatus();
}

}  // namespace keelson::api
