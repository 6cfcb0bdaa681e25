// One request to the control socket of the network process, `kvagent net`.
//
// The process runs about ten programs for a state, which takes long on an overloaded host. It
// serves the containers meanwhile, so a late response alone is no failure.
#pragma once

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/owned_fd.h"

namespace keelson::agent {

// One thread at a time.
class NetCall {
 public:
  // A process that has not applied a state after so many timeouts is stuck.
  static constexpr int kMaxTimeouts = 24;

  struct Timeouts {
    absl::Duration response = absl::Seconds(5);  // for each call of Await
    absl::Duration liveness = absl::Seconds(5);  // for the check that the process is alive
  };

  // `line` ends with a newline.
  NetCall(std::string socket, std::string line, Timeouts timeouts);

  // Sends the line at the first call, and returns the response. After a timeout, it returns nothing
  // if the process responds to other requests; the next call then continues to wait.
  absl::StatusOr<std::optional<std::string>> Await();

 private:
  absl::Status Send();
  // DeadlineExceeded after a timeout.
  absl::StatusOr<std::string> Exchange();
  absl::Status LastError() const;

  const std::string socket_;
  const std::string line_;
  const Timeouts timeouts_;
  OwnedFd connection_;
  std::string received_;
  int timeout_count_ = 0;
};

}  // namespace keelson::agent
