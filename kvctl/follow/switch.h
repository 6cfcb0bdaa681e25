// `kvctl follow switch`: makes the target the primary. README.md has the steps, and why an
// interruption at any of them leaves at most one side writable.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "kvctl/follow/side.h"

namespace keelson::kvctl::follow {

struct SwitchOptions {
  // Runs the user's command, for at most that long. Null: there is none.
  std::function<absl::Status(absl::Duration timeout)> move_clients = {};
  // Refuses a source whose other protocols the target would not serve. May be null.
  std::function<absl::Status(const Side& source)> check_protocols = {};
  std::vector<std::string> client_endpoints = {};
  // After this time with a fenced source, the switch is undone.
  absl::Duration max_pause = absl::Seconds(30);
};

// Which side accepts writes when the command ends.
enum class Writable {
  kUnchanged,  // The command has failed before it changed anything.
  kSource,
  kTarget,
  kUnknown,  // Perhaps neither. Another switch or an abort decides.
};

struct SwitchResult {
  absl::Status status;
  Writable writable = Writable::kUnchanged;
  int64_t revision = 0;       // at which both sides were equal
  absl::Duration pause = {};  // for which this command has kept the source fenced
  bool has_moved_clients = false;
};

// Also completes a switch that was interrupted.
SwitchResult Switch(Side& source, Side& target, const SwitchOptions& options);

// Makes the source writable again, unless the target is the primary already.
SwitchResult AbortSwitch(Side& source, Side& target);

}  // namespace keelson::kvctl::follow
