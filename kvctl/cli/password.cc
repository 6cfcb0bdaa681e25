#include "kvctl/cli/password.h"

#include <termios.h>
#include <unistd.h>

#include <cstdlib>
#include <optional>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "base/bounded_read.h"
#include "base/try.h"

namespace keelson::kvctl {
namespace {

// What a shell says of a program that Ctrl-C has ended.
constexpr int kInterrupted = 130;

// As long as it lives the terminal does not show what is typed. An interruption gives it back
// before it ends the process.
class EchoOff {
 public:
  explicit EchoOff(Stop* stop) {
    if (tcgetattr(STDIN_FILENO, &before_) != 0) return;
    termios quiet = before_;
    quiet.c_lflag &= ~static_cast<tcflag_t>(ECHO);
    quiet.c_lflag |= ECHONL;
    if (stop != nullptr) {
      listener_.emplace(*stop, [this] {
        tcsetattr(STDIN_FILENO, TCSANOW, &before_);
        std::_Exit(kInterrupted);
      });
    }
    off_ = tcsetattr(STDIN_FILENO, TCSAFLUSH, &quiet) == 0;
  }
  ~EchoOff() {
    listener_.reset();
    if (off_) tcsetattr(STDIN_FILENO, TCSANOW, &before_);
  }
  EchoOff(const EchoOff&) = delete;
  EchoOff& operator=(const EchoOff&) = delete;

 private:
  termios before_ = {};
  bool off_ = false;
  std::optional<Stop::Listener> listener_;
};

std::optional<std::string> NextLine(const Environment& environment) {
  std::string line;
  if (!ReadBoundedLine(*environment.in, &line)) return std::nullopt;
  if (!line.empty() && line.back() == '\r') line.pop_back();
  return line;
}

std::optional<std::string> Ask(const std::string& question, const Environment& environment) {
  if (!environment.in_is_terminal) return NextLine(environment);
  const EchoOff quiet(environment.stop);
  *environment.err << question << ": " << std::flush;
  return NextLine(environment);
}

absl::Status NothingCame(const Environment& environment) {
  if (environment.in->bad())
    return absl::InvalidArgumentError(InputTooLarge(kMaxInputBytes).message());
  return absl::InvalidArgumentError("no password was given: the input has ended");
}

// Nobody could type such a password. A login takes the bytes as they are, so older ones still work.
absl::StatusOr<std::string> CheckedNewPassword(const std::string& password) {
  for (const char* mark : {"\xef\xbb\xbf", "\xff\xfe", "\xfe\xff"}) {
    if (!password.starts_with(mark)) continue;
    return absl::InvalidArgumentError(
        "the password begins with a byte-order mark; save it as UTF-8 without one");
  }
  return password;
}

}  // namespace

std::optional<std::string> AskPassword(const std::string& question,
                                       const Environment& environment) {
  return Ask(question, environment);
}

absl::StatusOr<Credentials> CredentialsOf(const ParsedFlags& flags, const CredentialFlags& names,
                                          const Environment& environment) {
  const std::string& user = flags.String(names.user);
  const std::string& password = flags.String(names.password);
  const bool given = flags.Given(names.password);
  if (user.empty()) {
    if (!given || password.empty()) return Credentials{};
    return absl::InvalidArgumentError(absl::StrCat("--", names.password, " needs --", names.user));
  }
  const size_t colon = user.find(':');
  // As etcdctl has it, a password of its own leaves a colon to the name.
  if (!given && colon != std::string::npos) {
    return Credentials{.user = user.substr(0, colon), .password = user.substr(colon + 1)};
  }
  if (given || !password.empty()) return Credentials{.user = user, .password = password};
  const auto typed = Ask(absl::StrCat("Password of ", user), environment);
  if (typed) return Credentials{.user = user, .password = *typed};
  return absl::InvalidArgumentError(
      absl::StrCat("--", names.user, " ", user, " has no password: type it on a terminal, or ",
                   names.password == "password" ? "set KVCTL_PASSWORD or one in the profile"
                                                : "pass it as a line of the standard input"));
}

absl::StatusOr<std::string> AskNewPassword(const std::string& user,
                                           const Environment& environment) {
  const auto password = Ask(absl::StrCat("New password of ", user), environment);
  if (!password) return NothingCame(environment);
  if (password->empty()) return absl::InvalidArgumentError("the password is empty");
  KEELSON_TRY(CheckedNewPassword(*password).status());
  const auto again = Ask("The same again", environment);
  if (again.value_or(*password) == *password) return *password;
  return absl::InvalidArgumentError("the two passwords are not the same");
}

absl::StatusOr<std::string> ReadPassword(const Environment& environment) {
  const auto password = NextLine(environment);
  if (!password) return NothingCame(environment);
  return CheckedNewPassword(*password);
}

}  // namespace keelson::kvctl
