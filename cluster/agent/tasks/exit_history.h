// What the agent knows of the exits of a container that it restarts itself. The local state keeps
// it, so that `max_attempts` holds across restarts of the agent and of its host.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace keelson::agent {

struct ExitHistory {
  int64_t exits = 0;
  // The times of the exits that count as attempts, in milliseconds since 1970.
  std::vector<int64_t> attempts = {};
  std::string last_start = {};  // The engine's start time of the last run that was counted.
  bool out_of_attempts = false;
  bool unhealthy = false;  // As in Observed.
  friend bool operator==(const ExitHistory&, const ExitHistory&) = default;
};

}  // namespace keelson::agent
