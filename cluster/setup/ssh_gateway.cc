#include "cluster/setup/ssh_gateway.h"

#include <poll.h>

#include <array>
#include <map>
#include <mutex>
#include <thread>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/subprocess.h"
#include "base/try.h"
#include "cluster/setup/cleanup_shell.h"
#include "cluster/setup/destination.h"

namespace keelson::setup {
namespace {

class SshGateway {
 public:
  SshGateway(SshRoute route, std::function<void(const std::string&)> warn, Pipe stop)
      : route_(std::move(route)), warn_(std::move(warn)), stop_(std::move(stop)) {}
  SshGateway(const SshGateway&) = delete;
  SshGateway& operator=(const SshGateway&) = delete;

  ~SshGateway() {
    stop_.write_end = OwnedFd();
    if (supervisor_.joinable()) supervisor_.join();
  }

  absl::Status Open() {
    KEELSON_TRY_VALUE(directory, CreateSocketDirectory());
    KEELSON_TRY_VALUE(remover,
                      CleanupShell::Start({.cleanup = R"(rm -rf "$1")", .arguments = {directory}}));
    directory_ = std::move(directory);
    remover_ = std::move(remover);

    std::vector<std::string> failures;
    for (; current_ < route_.machines.size(); ++current_) {
      const absl::Status status = StartSsh(Prompts::kAllowed);
      if (status.ok()) {
        for (const std::string& failure : failures) warn_("cannot log in to " + failure);
        supervisor_ = std::thread([this] { Supervise(); });
        return absl::OkStatus();
      }
      failures.push_back(absl::StrCat(machine(), " (", status.message(), ")"));
    }
    return absl::UnavailableError("cannot log in to " + absl::StrJoin(failures, ", nor to "));
  }

  std::string SocketFor(const std::string& address) {
    const std::lock_guard lock(mutex_);
    const auto [entry, is_new] =
        sockets_.emplace(address, absl::StrCat(directory_, "/", sockets_.size()));
    if (is_new) Forward(address, entry->second);
    return entry->second;
  }

 private:
  enum class Prompts { kAllowed, kForbidden };

  const std::string& machine() const { return route_.machines[current_]; }
  std::string control_path() const { return directory_ + "/control"; }
  bool IsLoggedIn() const { return access(control_path().c_str(), F_OK) == 0; }

  // Of two values for one option, ssh takes the first. With -N, the account needs no shell.
  std::vector<std::string> SshArguments(Prompts prompts) const {
    std::vector<std::string> words = {"-NTax",
                                      "-oControlMaster=yes",
                                      "-oControlPersist=no",
                                      "-oControlPath=" + control_path(),
                                      "-oRemoteCommand=none",
                                      "-oClearAllForwardings=yes",
                                      "-oStreamLocalBindUnlink=yes",
                                      "-oLogLevel=info"};
    if (prompts == Prompts::kForbidden) words.emplace_back("-oBatchMode=yes");
    for (const std::string& option : route_.options) words.insert(words.end(), {"-o", option});
    const bool is_last = current_ + 1 == route_.machines.size();
    words.insert(words.end(), {is_last ? "-oConnectTimeout=15" : "-oConnectTimeout=4",
                               "-oServerAliveInterval=3", "--", machine()});
    return words;
  }

  absl::Status StartSsh(Prompts prompts) {
    ssh_.reset();
    unlink(control_path().c_str());
    messages_.clear();
    KEELSON_TRY_VALUE(errors, OpenPipe());
    KEELSON_TRY_VALUE(ssh, CleanupShell::Start({.start = R"(ssh "$@" </dev/null &)",
                                                .cleanup = "kill $!; wait",
                                                .arguments = SshArguments(prompts),
                                                .errors = errors.write_end.get()}));
    ssh_ = std::move(ssh);
    errors_ = std::move(errors.read_end);
    errors.write_end = OwnedFd();

    // ssh reports a login only by creating its control socket.
    while (!IsLoggedIn()) {
      if (!ReadMessages(absl::Milliseconds(5))) return absl::UnavailableError(LastMessage());
    }
    return absl::OkStatus();
  }

  // Returns false if ssh has ended, or if the gateway is being destroyed.
  bool ReadMessages(absl::Duration timeout) {
    std::array<pollfd, 2> ends = {{{stop_.read_end.get(), POLLIN, 0}, {errors_.get(), POLLIN, 0}}};
    const int millis = static_cast<int>(absl::ToInt64Milliseconds(timeout));
    if (poll(ends.data(), ends.size(), millis) <= 0) return true;
    if (ends[0].revents != 0) return false;
    std::array<char, 4096> bytes{};
    const ssize_t count = read(errors_.get(), bytes.data(), bytes.size());
    if (count <= 0) return false;
    if (messages_.size() > bytes.size()) messages_.erase(0, messages_.size() - bytes.size());
    messages_.append(bytes.data(), static_cast<size_t>(count));
    return true;
  }

  std::string LastMessage() const {
    const std::string text(absl::StripAsciiWhitespace(messages_));
    return text.empty() ? "ssh ended without a message" : text.substr(text.rfind('\n') + 1);
  }

  bool StopsWithin(absl::Duration timeout) const {
    pollfd end{stop_.read_end.get(), POLLIN, 0};
    return poll(&end, 1, static_cast<int>(absl::ToInt64Milliseconds(timeout))) > 0;
  }

  void Supervise() {
    while (true) {
      WatchSsh();
      if (!FailOver()) return;
      const std::lock_guard lock(mutex_);
      for (const auto& [address, path] : sockets_) Forward(address, path);
    }
  }

  // Returns when the connection has ended. A ProxyCommand may keep the pipe open beyond that.
  void WatchSsh() {
    bool warned = false;
    while (ReadMessages(absl::Seconds(1)) && IsLoggedIn()) {
      if (warned || !absl::StrContains(messages_, "administratively prohibited")) continue;
      warned = true;
      warn_(machine() +
            " refuses to forward connections; check AllowTcpForwarding and PermitOpen in its "
            "sshd_config, and the options of your key");
    }
  }

  // Returns false if the gateway is being destroyed. The command owns the terminal by now.
  bool FailOver() {
    absl::Duration pause = absl::Milliseconds(100);
    if (StopsWithin(pause)) return false;
    warn_(absl::StrCat("the SSH connection to ", machine(), " has ended; reconnecting"));
    do {
      current_ = (current_ + 1) % route_.machines.size();
      if (StartSsh(Prompts::kForbidden).ok()) return true;
      pause = std::min(2 * pause, absl::Seconds(30));
    } while (!StopsWithin(pause));
    return false;
  }

  // Asks only the local ssh, so a lost machine does not delay it. The user's configuration would
  // add its own forwardings to the request. Without a connection, Supervise repeats the request.
  void Forward(const std::string& address, const std::string& path) const {
    const auto result = RunSubprocess({"ssh", "-F", "/dev/null", "-S", control_path(), "-O",
                                       "forward", "-L", path + ":" + address, "gateway"},
                                      {.timeout = absl::Seconds(5)});
    if ((result.ok() && result->end == SubprocessResult::End::kSucceeded) || !IsLoggedIn()) return;
    warn_(absl::StrCat("ssh cannot forward to ", address, ": ",
                       result.ok() ? result->last_error_line : result.status().ToString()));
  }

  const SshRoute route_;
  const std::function<void(const std::string&)> warn_;
  Pipe stop_;
  std::string directory_;
  std::unique_ptr<CleanupShell> remover_;  // Of the directory.

  // After Open, only the supervisor uses these four.
  size_t current_ = 0;
  OwnedFd errors_;
  std::string messages_;
  std::unique_ptr<CleanupShell> ssh_;

  std::mutex mutex_;                            // guards sockets_
  std::map<std::string, std::string> sockets_;  // Their paths, by address.
  std::thread supervisor_;
};

}  // namespace

absl::StatusOr<client::Detour> OpenSshGateway(const SshRoute& route,
                                              std::function<void(const std::string&)> warn) {
  SshRoute parsed{.options = route.options};
  for (const std::string& machine : route.machines) {
    KEELSON_TRY_VALUE(destination, ParseDestination(machine));
    parsed.machines.push_back(destination.ssh);
  }
  KEELSON_TRY_VALUE(stop, OpenPipe());
  const auto gateway =
      std::make_shared<SshGateway>(std::move(parsed), std::move(warn), std::move(stop));
  KEELSON_TRY(gateway->Open());
  return client::Detour(
      [gateway](const std::string& address) { return gateway->SocketFor(address); });
}

}  // namespace keelson::setup
