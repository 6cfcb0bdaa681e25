// Follows keys and the registry for a command that runs until it is interrupted.
#pragma once

#include <memory>

#include "cluster/registry/watched_keys.h"
#include "kvctl/cli/command.h"

namespace keelson::kvctl {

// Used by the command's thread. It keeps the last state while the store is unavailable.
class LiveSources {
 public:
  LiveSources(Invocation& invocation, registry::WatchedKeys keys);

  // Waits for the first complete state.
  absl::Status Start();

  // Waits up to 200 ms, and returns whether there is a new, complete state. Changes that follow the
  // first one within `gather` belong to it. Cancelled after Ctrl-C.
  absl::StatusOr<bool> Poll(absl::Duration gather = absl::Milliseconds(5));

  const registry::WatchedKeys& keys() const { return keys_; }
  // Ctrl-C is the usual end of such a command.
  ExitCode Conclude(const absl::Status& status) {
    return stopped_.IsSet() ? kOk : invocation_.Report(status);
  }

 private:
  Invocation& invocation_;
  registry::WatchedKeys keys_;
  Event stopped_;
  const Stop::Listener listener_;
  const std::unique_ptr<client::Watcher> watcher_;
};

}  // namespace keelson::kvctl
