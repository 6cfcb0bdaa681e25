// Keeps the projects apart between an `nft flush ruleset` and the repair of the firewall.
//
// A flush spares a table that a process owns, but the kernel removes such a table when its owner
// ends. The firewall must outlive this process, so only the guard is owned. The firewall marks each
// packet that it has seen on the bridge, and the guard drops the packets without that mark.
#pragma once

#include <chrono>
#include <memory>
#include <optional>

#include "absl/status/status.h"
#include "cluster/net/commands.h"
#include "cluster/net/ipv4.h"

namespace keelson::net {

// The kernel clears the mark when the packet enters the container.
inline constexpr char kCheckedMark[] = "0x1000";

// One thread at a time; every call blocks.
class FlushGuard {
 public:
  explicit FlushGuard(Commands& commands) : commands_(commands) {}

  // Creates the table unless it is held already. A later call finds out whether that has failed,
  // as it does before Linux 5.12, tries again, and reports the first such failure.
  // REQUIRES: the kernel has the firewall for `subnet`.
  absl::Status Hold(const Subnet& subnet);
  // Call it before another process writes the firewall: an older version sets no mark.
  void Release() { owner_.reset(); }

 private:
  absl::Status Create(const Subnet& subnet);

  Commands& commands_;
  std::unique_ptr<Commands::Running> owner_;
  Subnet subnet_;
  std::optional<std::chrono::steady_clock::time_point> verify_at_;  // nft does not respond
  bool has_failed_ = false;
};

}  // namespace keelson::net
