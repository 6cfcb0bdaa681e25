// Lets a call that has waited for its turn end without work if its caller has given up meanwhile.
#pragma once

#include "absl/status/status.h"
#include "server/budget/account.h"
#include "server/call/call.h"
#include "server/seams/seams.h"

namespace keelson::server {

// REQUIRES: the call has an account.
inline absl::Status CheckCallerWaits(const CallContext& context, Instant now) {
  if (context.account->closed()) return absl::CancelledError("context canceled");
  if (context.deadline && context.deadline->time_since_epoch() <= Duration(now.nanos))
    return absl::DeadlineExceededError("context deadline exceeded");
  return absl::OkStatus();
}

}  // namespace keelson::server
