// Moves the lines of this host's HAProxy from its pipe into the access log.
#pragma once

#include <string>

#include "cluster/agent/host.h"
#include "cluster/ingress/access_log.h"

namespace keelson::ingress {

// Loop thread only, except for access_log(). It lives as long as the loop runs anything. It has a
// thread of its own, so that a slow disk delays no change of the routes.
class AccessCollector {
 public:
  AccessCollector(const client::EventLoop& loop, std::string pipe, std::string directory,
                  agent::AgentLog log);

  void Start();
  const AccessLog& access_log() const { return access_log_; }

 private:
  agent::Background CollectForever();
  // Returns whether the pipe had any lines.
  absl::StatusOr<bool> Collect();

  const client::EventLoop loop_;
  const std::string pipe_;
  const agent::AgentLog log_;
  AccessLog access_log_;
  absl::Time swept_ = absl::InfinitePast();  // The worker's.
  engine::Workers worker_;
  agent::Scope scope_;
};

}  // namespace keelson::ingress
