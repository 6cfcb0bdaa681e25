#include "kvctl/apps/remote_terminal.h"

#include <poll.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#include <array>
#include <ostream>
#include <thread>

#include "kvctl/apps/project_flags.h"

namespace keelson::kvctl {
namespace {

using Kind = FlagSpec::Kind;

// While it exists, every key goes to the program, including Ctrl-C.
class RawTerminal {
 public:
  explicit RawTerminal(bool wanted) : active_(wanted && tcgetattr(STDIN_FILENO, &before_) == 0) {
    if (!active_) return;
    termios raw = before_;
    cfmakeraw(&raw);
    tcsetattr(STDIN_FILENO, TCSANOW, &raw);
  }
  ~RawTerminal() {
    if (active_) tcsetattr(STDIN_FILENO, TCSANOW, &before_);
  }
  RawTerminal(const RawTerminal&) = delete;
  RawTerminal& operator=(const RawTerminal&) = delete;

 private:
  termios before_{};
  const bool active_;
};

// Sends each new size of the window to the program.
class WindowSize {
 public:
  void Send(api::RemoteProgram& program) {
    winsize size{};
    if (ioctl(STDIN_FILENO, TIOCGWINSZ, &size) != 0) return;
    if (size.ws_row == sent_.ws_row && size.ws_col == sent_.ws_col) return;
    sent_ = size;
    program.Resize(size.ws_row, size.ws_col);
  }

 private:
  winsize sent_{};
};

void PassInput(api::RemoteProgram& program, bool terminal) {
  constexpr int kResizePollMillis = 300;
  WindowSize window;
  std::array<char, 16384> part;
  while (true) {
    if (terminal) {
      window.Send(program);
      pollfd input{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
      if (poll(&input, 1, kResizePollMillis) == 0) continue;
    }
    const ssize_t count = read(STDIN_FILENO, part.data(), part.size());
    if (count <= 0) return program.EndInput();
    if (!program.Write({part.data(), static_cast<size_t>(count)})) return;
  }
}

}  // namespace

FlagSpec WorkdirFlag() {
  return {.name = "workdir",
          .kind = Kind::kString,
          .value_name = "DIRECTORY",
          .help = "working directory of the program",
          .short_name = "w"};
}

absl::StatusOr<std::vector<std::string>> ProgramWords(Invocation& invocation) {
  if (!invocation.is_compose()) return invocation.TakeProgram();
  const std::vector<std::string>& arguments = invocation.arguments();
  return std::vector<std::string>(arguments.begin() + 1, arguments.end());
}

bool WantsTerminal(const Invocation& invocation) {
  const ParsedFlags& flags = invocation.flags();
  return invocation.in_is_terminal() && invocation.out_is_terminal() && flags.Bool("tty") &&
         flags.Bool("interactive") && !flags.Bool("no-tty");
}

std::vector<std::string> ProgramVariables(const Invocation& invocation) {
  std::vector<std::string> variables;
  std::optional<compose::Variables> known;
  for (const std::string& variable : invocation.flags().List("env")) {
    const bool has_value = variable.find('=') != std::string::npos;
    if (!has_value && !known) known = ProjectVariables(invocation);
    if (!has_value && known->contains(variable)) {
      variables.push_back(variable + "=" + known->at(variable));
    } else if (has_value || !invocation.is_compose()) {
      variables.push_back(variable);
    }
  }
  return variables;
}

absl::StatusOr<int> AttachStreams(const Invocation& invocation, api::RemoteProgram& program,
                                  bool terminal) {
  const RawTerminal raw(terminal);
  if (invocation.flags().Bool("interactive")) {
    std::thread([&program, terminal] { PassInput(program, terminal); }).detach();
  }
  return program.Run([&invocation](std::string_view text, bool error) {
    (error ? invocation.err() : invocation.out()) << text << std::flush;
  });
}

void EndProcess(const Invocation& invocation, const absl::StatusOr<int>& code) {
  const int status = code.ok() ? *code : static_cast<int>(invocation.Report(code.status()));
  invocation.out().flush();
  std::_Exit(status);
}

}  // namespace keelson::kvctl
