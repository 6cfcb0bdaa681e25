// The functions by which the server reaches the logs of removed containers.
#pragma once

#include <functional>
#include <vector>

#include "cluster/drivers/engine/container_api.h"
#include "cluster/model/kept_log.h"

namespace keelson::api {

// Both run on any thread, and may block.
struct KeptLogHandler {
  std::function<std::vector<model::KeptLog>()> list = {};
  std::function<absl::Status(const model::KeptLog& log, const engine::LogQuery& query,
                             const engine::LogLineSink& sink)>
      read = {};
};

}  // namespace keelson::api
