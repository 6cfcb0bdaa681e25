// What an agent tells Prometheus.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "cluster/model/task_status.h"

namespace keelson::agent {

struct AgentFigures {
  std::map<model::Phase, int64_t> containers = {};
  int64_t restarts = 0;            // of the containers that are there
  bool engine = false;             // answers
  absl::Duration engine_age = {};  // since its last answer
  bool store = false;              // knows that the host is there
  absl::Duration store_age = {};
  bool places = false;  // the containers of all hosts
  int64_t calls = 0;    // from kvctl and other agents
};

// In Prometheus' text format.
std::string ToText(const AgentFigures& figures);

// The whole answer to an HTTP request that begins with `head`: GET /metrics is all there is.
std::string AnswerHttp(std::string_view head, const std::function<AgentFigures()>& figures);

}  // namespace keelson::agent
