// A file that mirrors some state in memory. Writes happen on a worker thread, one at a time.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cluster/agent/background.h"
#include "cluster/agent/disk.h"
#include "cluster/drivers/engine/workers.h"

namespace keelson::agent {

// Loop thread only.
class SavedFile {
 public:
  struct Options {
    std::string path = {};
    Ownership owner = {};
    // A move stops the services before it writes such a file, and a full host cannot start them.
    bool even_if_full = false;
    absl::Duration delay = {};                 // changes within this time share one write
    std::function<std::string()> encode = {};  // returns the current content
    // Reports the first of consecutive failed writes. A failed write is retried every second.
    std::function<void(const absl::Status&)> failed = {};
  };

  // `workers` and `disk` outlive it.
  SavedFile(client::EventLoop loop, engine::Workers& workers, Disk& disk, Options options);

  absl::StatusOr<std::string> Read() const { return disk_.Read(options_.path); }

  // Schedules a write.
  void MarkChanged();
  // Writes the changes so far without delay. Yields once they are durable, or the write's error.
  client::Future<Done> Flush();

 private:
  void Schedule(absl::Duration delay);
  Background SaveAfter(absl::Duration delay);
  Background Save();

  const client::EventLoop loop_;
  engine::Workers& workers_;
  Disk& disk_;
  const Options options_;
  bool changed_ = false;  // since the last write began
  bool scheduled_ = false;
  bool saving_ = false;
  absl::Status last_write_;
  std::vector<client::Promise<Done>> flushes_;  // those that wait for the next write
  Scope scope_;
};

}  // namespace keelson::agent
