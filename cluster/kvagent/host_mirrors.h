// Connects cluster/mirror with the kernel's DRBD.
#pragma once

#include <memory>

#include "client/keelson/identity.h"
#include "cluster/agent/volumes/local_trees.h"
#include "cluster/kvagent/agent_flags.h"
#include "cluster/mirror/conversion.h"
#include "cluster/mirror/mirror_agent.h"

namespace keelson::agent {

// Loop thread only. It lives as long as the loop runs anything.
class HostMirrors {
 public:
  // All arguments outlive it. Construct it before the host starts.
  HostMirrors(const AgentFlags& flags, const Host::Parts& parts, Host& host,
              const Host::Events& events, const engine::Docker& docker);

  void Start() { agent_.Start(); }

 private:
  const std::unique_ptr<mirror::Driver> driver_;
  // The agent's other workers may all hang in a file system that waits for one of these.
  engine::Workers workers_;
  mirror::MirrorAgent agent_;
  LocalTrees trees_;
  mirror::ConversionReceiver conversions_;
};

// `kvagent fence`: succeeds once the store has the other copy of `flags.resource` as stale.
absl::Status RunFence(const AgentFlags& flags, const client::Identity& identity);

// For `kvagent leave`: unmounts and detaches all images. Their files stay.
absl::Status DetachMirrors(const AgentFlags& flags);

}  // namespace keelson::agent
