// Runs the steps of machine/*.sh on one machine, through the system's ssh.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "cluster/net/ipv4.h"
#include "cluster/setup/cleanup_shell.h"

namespace keelson::setup {

// The text of machine/*.sh. The build generates this function.
const char* MachineScript();

struct SshOptions {
  std::vector<std::string> options = {};  // For ssh's -o.
  // Returns the password for sudo on a machine, or nothing if the user gives none.
  std::function<std::optional<std::string>(const std::string& destination)> ask_password = {};
};

// All calls share one connection, so ssh asks for a password or a touch of a key only once.
// One thread at a time.
class Ssh {
 public:
  // Logs in, and finds out how to become root. ssh may ask questions on the terminal.
  // `password` is the one that sudo has accepted on another machine, and receives a new one.
  static absl::StatusOr<std::unique_ptr<Ssh>> Connect(const std::string& destination,
                                                      const SshOptions& options,
                                                      std::optional<std::string>* password);
  ~Ssh() = default;
  Ssh(const Ssh&) = delete;
  Ssh& operator=(const Ssh&) = delete;

  // `words` are the step and its arguments, which may be secret. Returns the trimmed output.
  absl::StatusOr<std::string> Call(const std::vector<std::string>& words,
                                   std::string_view input = {}) const;
  absl::Status Run(const std::vector<std::string>& words) const { return Call(words).status(); }

  // Whether the machine's sshd forwards a connection to "host:port".
  bool ForwardsTo(const std::string& target) const;
  // The address to which ssh connects. It is unknown if a proxy makes the connection.
  std::optional<net::Ipv4> DialedAddress() const;

  // The machine's own end of the connection.
  const std::optional<net::Ipv4>& address() const { return address_; }
  // How far the machine's clock is at least ahead of this one's. It is negative if it is behind.
  absl::Duration clock_ahead() const { return clock_ahead_; }

 private:
  Ssh(std::string destination, const std::string& directory, const SshOptions& options);
  absl::Status FindSudo(const SshOptions& options, std::optional<std::string>* password);
  absl::StatusOr<std::string> Execute(const std::string& script) const;

  const std::string destination_;
  std::unique_ptr<CleanupShell> cleanup_;  // Ends the shared connection.
  std::vector<std::string> ssh_;
  std::string shell_ = "bash -s";
  std::string password_line_;
  std::optional<net::Ipv4> address_;
  absl::Duration clock_ahead_;
};

}  // namespace keelson::setup
