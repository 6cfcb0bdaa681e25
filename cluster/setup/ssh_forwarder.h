// One `ssh -N` that forwards Unix sockets through one machine.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "cluster/setup/cleanup_shell.h"

namespace keelson::setup {

// Any thread may call Forward. The other functions need one thread at a time.
class SshForwarder {
 public:
  struct Options {
    std::string machine = {};
    std::vector<std::string> ssh_options = {};
    std::string control_path = {};  // Also the prefix of the sockets that Probe uses.
    int stop = -1;                  // Every wait ends when this descriptor becomes readable.
  };

  // Blocks until the machine has accepted the login. An error has the last message of ssh.
  static absl::StatusOr<std::unique_ptr<SshForwarder>> Start(Options options);

  // Asks only the local ssh, so a lost machine does not delay it.
  absl::Status Forward(const std::string& path, const std::string& address) const;

  // Returns the members ("host:port") that respond to the machine, as soon as `enough` have.
  // REQUIRES: every call has the same members.
  std::set<std::string> Probe(const std::vector<std::string>& members, size_t enough,
                              absl::Duration timeout);

  // Returns false if ssh has ended, or on `stop`.
  bool ReadMessages(absl::Duration timeout);
  bool IsLoggedIn() const;
  bool RefusesToForward() const;

 private:
  explicit SshForwarder(Options options) : options_(std::move(options)) {}
  absl::Status Request(const std::vector<std::string>& forwardings) const;

  const Options options_;
  OwnedFd errors_;
  std::string messages_;
  std::unique_ptr<CleanupShell> ssh_;
  bool has_probe_sockets_ = false;
};

}  // namespace keelson::setup
