// A host that places the containers of all if it is elected, and has none itself: the product's
// view cache and scheduler leader.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "client/keelson/client.h"
#include "client/keelson/internal/timer_thread.h"
#include "cluster/agent/leader/scheduler_leader.h"
#include "cluster/agent/store/heartbeat.h"
#include "cluster/agent/store/publisher.h"
#include "cluster/agent/store/view_cache.h"

namespace keelson::bench {

// Thread-safe. It lives as long as the process.
class Candidate {
 public:
  Candidate(const std::vector<std::string>& endpoints, size_t number);

  // What it knows and does, as JSON.
  std::string Figures();

 private:
  const std::string name_;
  const std::shared_ptr<client::internal::TimerThread> loop_ =
      std::make_shared<client::internal::TimerThread>();
  const std::unique_ptr<client::Client> client_;
  agent::Publisher publisher_;
  agent::ViewCache cache_;
  agent::SchedulerLeader leader_;
  agent::Heartbeat heartbeat_;
};

}  // namespace keelson::bench
