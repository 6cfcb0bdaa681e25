#include "cluster/setup/ssh_gateway.h"

#include <poll.h>

#include <algorithm>
#include <map>
#include <mutex>
#include <thread>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "base/try.h"
#include "cluster/setup/destination.h"
#include "cluster/setup/ssh_forwarder.h"

namespace keelson::setup {
namespace {

class SshGateway {
 public:
  SshGateway(GatewayOptions options, Pipe stop)
      : options_(std::move(options)), stop_(std::move(stop)) {}
  SshGateway(const SshGateway&) = delete;
  SshGateway& operator=(const SshGateway&) = delete;

  ~SshGateway() {
    stop_.write_end = OwnedFd();
    if (supervisor_.joinable()) supervisor_.join();
  }

  absl::StatusOr<OpenedGateway> Open() {
    KEELSON_TRY_VALUE(directory, CreateSocketDirectory());
    KEELSON_TRY_VALUE(remover,
                      CleanupShell::Start({.cleanup = R"(rm -rf "$1")", .arguments = {directory}}));
    directory_ = std::move(directory);
    remover_ = std::move(remover);

    KEELSON_TRY(LogInToFirst());
    std::set<std::string> responding = LeaveIfCutOff(machines().size() - current_ - 1);
    OpenedGateway opened{.machine = current_, .responding = std::move(responding)};
    may_prompt_ = false;  // From now on, the command owns the terminal.
    supervisor_ = std::thread([this] { Supervise(); });
    return opened;
  }

  std::string SocketFor(const std::string& address) {
    const std::lock_guard lock(mutex_);
    const auto [entry, is_new] =
        sockets_.emplace(address, absl::StrCat(directory_, "/", sockets_.size()));
    if (is_new) Forward(address, entry->second);
    return entry->second;
  }

 private:
  static constexpr int kQuickLoginSeconds = 4;
  static constexpr int kLastLoginSeconds = 15;

  const std::vector<std::string>& machines() const { return options_.route.machines; }
  size_t half() const { return (options_.members.size() + 1) / 2; }

  absl::StatusOr<std::unique_ptr<SshForwarder>> LogIn(size_t machine, int seconds) const {
    std::vector<std::string> ssh_options = options_.route.options;
    if (!may_prompt_) ssh_options.insert(ssh_options.begin(), "BatchMode=yes");
    ssh_options.push_back(absl::StrCat("ConnectTimeout=", seconds));
    return SshForwarder::Start({machines()[machine], std::move(ssh_options),
                                absl::StrCat(directory_, "/ssh", machine), stop_.read_end.get()});
  }

  absl::Status SwitchTo(size_t machine) {
    const bool is_last = machine + 1 == machines().size();
    KEELSON_TRY_VALUE(ssh, LogIn(machine, is_last ? kLastLoginSeconds : kQuickLoginSeconds));
    Use(machine, std::move(ssh));
    return absl::OkStatus();
  }

  absl::Status LogInToFirst() {
    std::vector<std::string> failures;
    for (size_t machine = 0; machine < machines().size(); ++machine) {
      const absl::Status status = SwitchTo(machine);
      if (status.ok()) {
        for (const std::string& failure : failures)
          options_.warn("cannot log in to " + failure + "; continuing through " +
                        machines()[machine]);
        return absl::OkStatus();
      }
      failures.push_back(absl::StrCat(machines()[machine], " (", status.message(), ")"));
    }
    return absl::UnavailableError("cannot log in to " + absl::StrJoin(failures, ", nor to "));
  }

  std::set<std::string> Probe(SshForwarder& ssh) const {
    return ssh.Probe(options_.members, half(), options_.probe_timeout);
  }

  // Tries at most `candidates` of the following machines, and returns the members that respond.
  // The members themselves may be down, so the connection stays unless another one reaches more.
  std::set<std::string> LeaveIfCutOff(size_t candidates) {
    std::set<std::string> reached = Probe(*ssh_);
    const size_t first = current_;
    for (size_t i = 1; i <= std::min(candidates, half()) && reached.size() < half(); ++i) {
      const size_t machine = (first + i) % machines().size();
      auto other = LogIn(machine, kQuickLoginSeconds);
      if (!other.ok()) continue;
      std::set<std::string> reached_by_other = Probe(**other);
      if (reached_by_other.size() <= reached.size()) continue;
      reached = Probe(*ssh_);  // A member may just have started.
      if (reached_by_other.size() <= reached.size()) continue;

      options_.warn(absl::StrCat(machines()[current_], " reaches ", reached.size(), " of ",
                                 options_.members.size(), " members; connecting through ",
                                 machines()[machine]));
      Use(machine, *std::move(other));
      reached = std::move(reached_by_other);
    }
    return reached;
  }

  void Use(size_t machine, std::unique_ptr<SshForwarder> ssh) {
    current_ = machine;
    const std::lock_guard lock(mutex_);
    ssh_ = std::move(ssh);
    for (const auto& [address, path] : sockets_) Forward(address, path);
  }

  // Without a connection, Use repeats the request. REQUIRES: mutex_ is held.
  void Forward(const std::string& address, const std::string& path) const {
    if (ssh_ == nullptr) return;
    const absl::Status status = ssh_->Forward(path, address);
    if (status.ok() || !ssh_->IsLoggedIn()) return;
    options_.warn(absl::StrCat("ssh cannot forward to ", address, ": ", status.message()));
  }

  bool StopsWithin(absl::Duration timeout) const {
    pollfd end{stop_.read_end.get(), POLLIN, 0};
    return poll(&end, 1, static_cast<int>(absl::ToInt64Milliseconds(timeout))) > 0;
  }

  void Supervise() {
    do {
      WatchSsh();
    } while (FailOver());
  }

  // Returns when the connection has ended. A ProxyCommand may keep the pipe open beyond that.
  void WatchSsh() {
    constexpr absl::Duration kProbeInterval = absl::Seconds(5);
    absl::Duration pause = kProbeInterval;
    absl::Time probed = absl::Now();
    bool warned = false;
    while (ssh_->ReadMessages(absl::Seconds(1)) && ssh_->IsLoggedIn()) {
      if (ssh_->RefusesToForward() && !std::exchange(warned, true)) {
        options_.warn(machines()[current_] +
                      " refuses to forward connections; check AllowTcpForwarding and PermitOpen in "
                      "its sshd_config, and the options of your key");
      }
      if (absl::Now() < probed + pause) continue;
      // Frequent logins may get this computer banned.
      const bool cut_off = LeaveIfCutOff(machines().size() - 1).size() < half();
      pause = cut_off ? std::min(2 * pause, absl::Minutes(2)) : kProbeInterval;
      probed = absl::Now();
    }
  }

  // Returns false if the gateway is being destroyed.
  bool FailOver() {
    absl::Duration pause = absl::Milliseconds(100);
    if (StopsWithin(pause)) return false;
    options_.warn(
        absl::StrCat("the SSH connection to ", machines()[current_], " has ended; reconnecting"));
    Use(current_, nullptr);
    for (size_t next = current_ + 1; !SwitchTo(next % machines().size()).ok(); ++next) {
      pause = std::min(2 * pause, absl::Seconds(30));
      if (StopsWithin(pause)) return false;
    }
    return true;
  }

  const GatewayOptions options_;
  Pipe stop_;
  std::string directory_;
  std::unique_ptr<CleanupShell> remover_;  // Of the directory.

  // After Open, only the supervisor uses these two, and only it replaces ssh_.
  bool may_prompt_ = true;
  size_t current_ = 0;

  std::mutex mutex_;  // guards the next two
  std::unique_ptr<SshForwarder> ssh_;
  std::map<std::string, std::string> sockets_;  // Their paths, by address.
  std::thread supervisor_;
};

}  // namespace

absl::StatusOr<OpenedGateway> OpenSshGateway(GatewayOptions options) {
  for (std::string& machine : options.route.machines) {
    KEELSON_TRY_VALUE(destination, ParseDestination(machine));
    machine = destination.ssh;
  }
  KEELSON_TRY_VALUE(stop, OpenPipe());
  const auto gateway = std::make_shared<SshGateway>(std::move(options), std::move(stop));
  KEELSON_TRY_VALUE(opened, gateway->Open());
  opened.detour = [gateway](const std::string& address) { return gateway->SocketFor(address); };
  return opened;
}

}  // namespace keelson::setup
