// The metrics that an agent serves to Prometheus.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "cluster/model/host_health.h"
#include "cluster/model/task_status.h"
#include "cluster/status/problem.h"

namespace keelson::agent {

struct AgentMetrics {
  std::map<model::Phase, int64_t> containers = {};
  int64_t restarts = 0;            // of the existing containers
  bool engine = false;             // whether the engine responds
  absl::Duration engine_age = {};  // since its last response
  bool store = false;              // whether the host holds its lease
  absl::Duration store_age = {};
  bool places = false;                            // whether this agent is the scheduler leader
  int64_t calls = 0;                              // from kvctl and other agents
  std::vector<model::HostProblem> problems = {};  // the worst first
  model::Millis now = 0;
  std::string backups = {};  // in the text format
  std::optional<status::Problems> cluster_problems = {};
  bool is_manager = true;
};

// In Prometheus' text format.
std::string ToText(const AgentMetrics& metrics);

// Returns the response to the HTTP request that begins with `head`. Only GET /metrics exists.
std::string AnswerHttp(std::string_view head, const std::function<AgentMetrics()>& metrics);

}  // namespace keelson::agent
