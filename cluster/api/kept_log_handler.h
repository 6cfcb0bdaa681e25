// The functions by which the server reaches the logs that the agent keeps: those of removed
// containers, and the access logs.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cluster/drivers/engine/container_api.h"
#include "cluster/model/kept_log.h"

namespace keelson::api {

// All run on any thread, and may block.
struct KeptLogHandler {
  std::function<std::vector<model::KeptLog>()> list = {};
  std::function<absl::Status(const model::KeptLog& log, const engine::LogQuery& query,
                             const engine::LogLineSink& sink)>
      read = {};
  std::function<absl::Status(const model::AppId& app, const std::vector<std::string>& services,
                             const engine::LogQuery& query, const engine::LogLineSink& sink,
                             const std::function<bool()>& is_cancelled)>
      read_access = {};
};

}  // namespace keelson::api
