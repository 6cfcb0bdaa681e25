// Prints what a command has done to each container, in the words of Docker Compose, which scripts
// look for: " Container shop-web-1 Started".
#pragma once

#include <string>
#include <vector>

#include "cluster/control/waits/service_wait.h"
#include "kvctl/apps/session.h"

namespace keelson::kvctl {

// Compares the containers before and after a change. Does nothing for kvctl's own verbs.
class ContainerLines {
 public:
  // Create it before the change. `session` outlives it.
  ContainerLines(const Session& session, model::AppId app);

  enum class Change { kStart, kRestart, kStop, kRemove, kKill, kPause, kUnpause };
  // Prints the lines for `services` and their jobs to stderr, unless the progress is quiet.
  void Print(Change change, const control::ServiceNames& services) const;

  // Returns the containers with `pre_stop` hooks that ran at first, in their present state.
  std::vector<control::Container> WithStopHooks(const control::ServiceNames& services) const;
  // FailedPrecondition if a `pre_stop` hook of one of those has failed.
  absl::Status CheckStopHooks(const control::ServiceNames& services) const;

 private:
  std::vector<control::Container> Read() const;

  const Session& session_;
  const model::AppId app_;
  const std::vector<control::Container> before_;
};

}  // namespace keelson::kvctl
