// Turns a blocking call into a future of the client.
#pragma once

#include <utility>

#include "client/keelson/recipes/async.h"
#include "cluster/control/seams.h"

namespace keelson::control {

inline absl::StatusOr<Done> DoneIfOk(absl::Status status) {
  if (!status.ok()) return status;
  return Done();
}

// Runs `call`, which returns a StatusOr, on a thread of its own. Future::Cancel has no effect.
template <typename Call>
auto Offload(const client::Client& client, Call call) {
  return client::recipes::Async(
      client, [call = std::move(call)](const client::recipes::WaitOptions&) { return call(); });
}

}  // namespace keelson::control
