#include "kvctl/apps/remote_terminal.h"

#include <poll.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#include <array>
#include <ostream>
#include <thread>

namespace keelson::kvctl {
namespace {

using Kind = FlagSpec::Kind;

// Hands every key to the program, Ctrl-C too, for as long as it lives.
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

// Tells the program of each new size of the window.
class WindowSize {
 public:
  void Tell(api::RemoteProgram& program) {
    winsize size{};
    if (ioctl(STDIN_FILENO, TIOCGWINSZ, &size) != 0) return;
    if (size.ws_row == told_.ws_row && size.ws_col == told_.ws_col) return;
    told_ = size;
    program.Resize(size.ws_row, size.ws_col);
  }

 private:
  winsize told_{};
};

void PassInput(api::RemoteProgram& program, bool terminal) {
  constexpr int kLookEvery = 300;  // milliseconds, for the window's size
  WindowSize window;
  std::array<char, 16384> part;
  while (true) {
    if (terminal) {
      window.Tell(program);
      pollfd input{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
      if (poll(&input, 1, kLookEvery) == 0) continue;
    }
    const ssize_t count = read(STDIN_FILENO, part.data(), part.size());
    if (count <= 0) return program.EndInput();
    if (!program.Write({part.data(), static_cast<size_t>(count)})) return;
  }
}

}  // namespace

std::vector<FlagSpec> ProgramFlags() {
  return {{.name = "no-tty", .help = "without a terminal", .fallback = "false", .short_name = "T"},
          {.name = "user",
           .kind = Kind::kString,
           .value_name = "USER",
           .help = "whom to run it as",
           .short_name = "u"},
          {.name = "workdir",
           .kind = Kind::kString,
           .value_name = "DIRECTORY",
           .help = "where to run it",
           .short_name = "w"},
          {.name = "env",
           .kind = Kind::kWords,
           .value_name = "NAME=VALUE",
           .help = "add to its environment",
           .short_name = "e"}};
}

absl::StatusOr<int> Converse(const Invocation& invocation, api::RemoteProgram& program,
                             bool terminal) {
  const RawTerminal raw(terminal);
  std::thread([&program, terminal] { PassInput(program, terminal); }).detach();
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
