// Moves the tasks of a host to other hosts.
#pragma once

#include <string>

#include "cluster/control/hosts/hosts.h"

namespace keelson::control {

enum class DrainStart {
  kStarted,
  kRefusedLastHost,  // no other host accepts tasks, and the drain was not forced
};

// Cordons the host and marks it as drained; the scheduler then moves its tasks.
Future<DrainStart> DrainHost(const Context& context, std::string host, Force force);

enum class DrainResult {
  kEmpty,    // only completed tasks remain
  kStalled,  // the remaining tasks cannot move; the host stays drained
};

// Reports DrainProgress. Future::Cancel ends the wait with Cancelled; the drain continues.
Future<DrainResult> WaitForDrain(const Context& context, std::string host);

}  // namespace keelson::control
