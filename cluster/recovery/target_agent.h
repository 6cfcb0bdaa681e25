// An agent's part: it tests targets when an admin asks, and as the scheduler leader it backs up the
// store and the releases.
#pragma once

#include <atomic>
#include <set>
#include <string>

#include "cluster/agent/leader/duty.h"
#include "cluster/drivers/engine/workers.h"
#include "cluster/recovery/cluster_backup.h"

namespace keelson::recovery {

// Loop thread only. It lives as long as the process.
class TargetAgent {
 public:
  struct Options {
    std::string host = {};
    std::string data_directory = {};
  };

  // `peers` outlives it.
  TargetAgent(const agent::LeaderContext& context, api::HostClient& peers, Options options);
  void Start();

 private:
  const model::ClusterView& view() const { return context_.view(); }

  agent::Background WatchTests();
  agent::Background Test(std::string id, model::TargetTest test);
  agent::Background StartDueBackups(const agent::Leadership& leader);
  agent::Background BackUp(agent::Leadership leader, std::string target, BackupPlan plan);

  const agent::LeaderContext context_;
  api::HostClient& peers_;
  const Options options_;
  std::atomic<bool> leads_ = false;  // The workers read it.
  engine::Workers workers_;          // Its own, so that a dead target cannot hold up containers.
  std::set<std::string> tests_;      // Those that this process has begun.
  std::set<std::string> saving_;     // Targets.
  agent::Scope scope_;
};

}  // namespace keelson::recovery
