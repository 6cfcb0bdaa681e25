// Tests DNS zones and steers entry addresses while this agent is the scheduler leader.
#pragma once

#include <map>
#include <set>
#include <string>

#include "cluster/agent/leader/duty.h"
#include "cluster/drivers/engine/workers.h"

namespace keelson::ingress {

// Loop thread only. It lives as long as the loop runs anything.
class DnsLeader {
 public:
  explicit DnsLeader(agent::LeaderContext context)
      : context_(std::move(context)), workers_(client::EventLoop(context_.client)) {}

  void Start() {
    scope_.Spawn(
        RunDuty(context_, absl::Milliseconds(200), std::bind_front(&DnsLeader::Reconcile, this)));
  }

 private:
  struct Call {
    int64_t revision = 0;  // Of the assignment, after the call.
    model::Millis time = 0;
  };

  agent::Background Reconcile(const agent::Leadership& leader);
  bool NeedsCall(const std::string& name) const;
  agent::Background CallProvider(std::string name, agent::Leadership leader);
  agent::Background TestZone(std::string zone, agent::Leadership leader);

  const agent::LeaderContext context_;
  engine::Workers workers_;  // Its own, because a provider may take long.
  std::set<std::string> calling_;
  std::set<std::string> testing_;
  std::map<std::string, Call> last_calls_;
  agent::Scope scope_;
};

}  // namespace keelson::ingress
