// The logs of removed containers, in a directory that only root can read.
//
//   CONTAINER.json   a model::KeptLog
//   CONTAINER.log    one line for each line of the log: "TIME o TEXT", or "TIME e TEXT" for errors
//
// The files are not synced, so a power loss may destroy the newest ones.
#pragma once

#include <cstdint>
#include <deque>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "cluster/agent/disk.h"
#include "cluster/drivers/engine/container_api.h"
#include "cluster/drivers/engine/log_tail.h"
#include "cluster/model/kept_log.h"

namespace keelson::agent {

// Any thread. All functions block.
class LogArchive {
 public:
  // The oldest logs are deleted first.
  struct Limits {
    absl::Duration age = absl::Hours(72);
    int logs_per_slot = 5;
    int logs = 500;
    int64_t bytes = int64_t{64} << 20;
  };

  // `disk` outlives it.
  LogArchive(Disk& disk, std::string directory, const Limits& limits)
      : disk_(disk), directory_(std::move(directory)), limits_(limits) {}

  // Stores the log, and then prunes the archive.
  absl::Status Add(model::KeptLog log, const std::deque<engine::LogRecord>& lines);
  // Deletes the logs that exceed a limit, and all files that belong to no log.
  void Prune(model::Millis now);

  // The newest log comes first.
  std::vector<model::KeptLog> List() const;
  // Passes the lines that `query` selects to `sink`. `log` is an entry of List().
  absl::Status Read(const model::KeptLog& log, const engine::LogQuery& query,
                    const engine::LogLineSink& sink) const;

 private:
  std::string PathOf(const std::string& name) const { return directory_ + "/" + name; }

  Disk& disk_;
  const std::string directory_;
  const Limits limits_;
  std::mutex mutex_;  // held while files are written or deleted
};

}  // namespace keelson::agent
