// One host as the store sees it: the product's heartbeat and publisher, a watch on the host's own
// allocations, and containers that need nothing but time to start.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "client/keelson/client.h"
#include "client/keelson/internal/scheduler.h"
#include "cluster/agent/store/heartbeat.h"
#include "cluster/agent/store/publisher.h"
#include "cluster/model/host_records.h"
#include "cluster/model/task_status.h"

namespace keelson::bench {

// What a played host says of itself.
model::HostInfo InfoOf(const std::string& name);

// Loop thread only. It lives as long as the loop runs anything.
class PlayedAgent {
 public:
  struct Options {
    std::string name = {};
    absl::Duration start_time = {};  // a container takes from half of this to one and a half
  };

  // `loop` outlives it.
  PlayedAgent(std::unique_ptr<client::Client> client, client::internal::Scheduler& loop,
              Options options);

  void Start();

  bool is_known() const { return heartbeat_.has_lease(); }
  bool watches() const { return watches_; }
  size_t containers() const { return states_.size(); }
  size_t ready() const { return ready_; }

 private:
  void Next();
  void Take(const client::WatchBatch& batch);
  void Begin(const model::AllocationId& id, const std::string& allocation);
  void End(const model::AllocationId& id);
  void Say(const model::AllocationId& id);

  const std::unique_ptr<client::Client> client_;
  client::internal::Scheduler& loop_;
  const Options options_;
  agent::Publisher publisher_;
  agent::Heartbeat heartbeat_;
  std::unique_ptr<client::Watcher> watcher_;
  std::map<model::AllocationId, model::TaskStatus> states_;  // by allocation
  size_t ready_ = 0;
  bool watches_ = false;
};

}  // namespace keelson::bench
