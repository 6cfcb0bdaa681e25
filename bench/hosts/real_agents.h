// Whole agents (agent::Host) on fake engines, each with its own connection to the store. For each
// change they compute the state of their network, which no process then applies.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "client/keelson/internal/timer_thread.h"

namespace keelson::bench {

// It is never destroyed.
class RealAgents {
 public:
  struct Options {
    std::vector<std::string> endpoints = {};
    size_t first = 1;  // Host 1 is the manager.
    size_t count = 0;
    bool index = true;  // Whether the manager keeps the endpoint index.
  };
  explicit RealAgents(Options options);
  ~RealAgents();

  // "join N" starts N more agents, and "plan N" lets N more begin to derive their network states.
  // These and an empty line return the counters as JSON. "change N" changes the health of N
  // containers.
  std::string Command(const std::string& line);

 private:
  struct Agent;

  void ChangeHealth();
  std::string Counters() const;

  const Options options_;
  const std::shared_ptr<client::internal::TimerThread> loop_ =
      std::make_shared<client::internal::TimerThread>();
  std::vector<std::unique_ptr<Agent>> agents_;
  size_t changes_ = 0;
  size_t planned_ = 0;
  size_t state_bytes_ = 0;
  int64_t wakes_ = 0;
  absl::Duration deriving_;
};

}  // namespace keelson::bench
