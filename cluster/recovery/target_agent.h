// An agent's part: it tests targets when an admin asks, and as the scheduler leader it backs up the
// store and the releases.
#pragma once

#include <atomic>
#include <set>
#include <string>

#include "cluster/agent/host.h"
#include "cluster/recovery/cluster_backup.h"

namespace keelson::recovery {

// Loop thread only. It lives as long as the process.
class TargetAgent {
 public:
  struct Parts {  // They outlive it.
    const client::Client& client;
    const agent::Host& host;
    api::HostClient& peers;
  };
  struct Options {
    std::string host = {};
    std::string data_directory = {};
    std::function<model::Millis()> now = {};
    agent::AgentLog log = {};
  };

  TargetAgent(const Parts& parts, Options options);
  void Start();

 private:
  const model::ClusterView& view() const { return parts_.host.cache().view(); }

  agent::Background WatchTests();
  agent::Background Test(std::string id, model::TargetTest test);
  agent::Background FollowSchedule();
  agent::Background BackUp(std::string target, BackupPlan plan);

  const Parts parts_;
  const Options options_;
  const client::EventLoop loop_;
  std::atomic<bool> leads_ = false;  // The workers read it.
  engine::Workers workers_;          // Its own, so that a dead target cannot hold up containers.
  std::set<std::string> tests_;      // Those that this process has begun.
  std::set<std::string> saving_;     // Targets.
  agent::Scope scope_;
};

}  // namespace keelson::recovery
