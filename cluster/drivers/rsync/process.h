// One side of a pass of rsync. The caller carries the bytes between the two sides.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/owned_fd.h"

namespace keelson::rsync {

// Both sides need the same options.
struct PassOptions {
  bool is_file = false;
  bool sparse = false;
  std::optional<int64_t> bandwidth = {};  // Bytes a second.
  // Only the receiver uses these.
  int64_t tree_bytes = 0;
  bool size_only = false;  // A file of the right size has the right content already.
};

// Fails with advice if the host lacks rsync 3.2 or later.
absl::Status CheckInstalled();

// The process ends by itself if its owner dies. One thread may read while another one writes.
class Process {
 public:
  // The sender's arguments never come from the peer, which therefore gets only `path`.
  // REQUIRES: `path` is not a link.
  static absl::StatusOr<std::unique_ptr<Process>> StartSender(const std::string& path,
                                                              const PassOptions& options);
  // The receiver and its children hold `lock` until they have ended.
  static absl::StatusOr<std::unique_ptr<Process>> StartReceiver(const std::string& path,
                                                                const PassOptions& options,
                                                                const OwnedFd& lock);
  // Kills the process if it still runs.
  ~Process();

  // Blocks. Returns no bytes at the end of the stream.
  std::string Read() const;
  bool Write(std::string_view bytes) const;
  void EndInput() const;
  // Ends both directions, which makes the process and a blocked Read or Write return.
  void Disconnect() const;
  // Waits for the exit. Aborted if files changed or vanished during the pass, and Unavailable if
  // the connection was lost.
  absl::Status Wait();

 private:
  Process() = default;
  static absl::StatusOr<std::unique_ptr<Process>> Start(std::vector<std::string> words,
                                                        std::optional<int> output);

  std::optional<pid_t> pid_;
  OwnedFd socket_;
  OwnedFd errors_;
};

}  // namespace keelson::rsync
