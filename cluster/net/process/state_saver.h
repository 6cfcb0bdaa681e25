// Writes the last state to the disk, on a thread of its own.
//
// A disk can take many seconds, especially while the engine removes a container. The firewall must
// not wait for it, because another host may be about to stop a container that this one still uses.
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "base/worker_pool.h"

namespace keelson::net {

// Any thread.
class StateSaver {
 public:
  // These run on the saver's thread.
  struct Effects {
    std::function<absl::Status(const std::string& text)> write = {};
    std::function<void(const std::string& line)> log = {};  // the first of consecutive failures
  };

  explicit StateSaver(Effects effects);
  ~StateSaver() { thread_.Finish(); }

  // Starts to write `text` unless it is saved already. It replaces a text that still waits.
  void Save(std::string text);
  // Blocks until the last text is written, or until the disk has been busy for a second.
  void AwaitBriefly();
  // Blocks until the last text is written.
  void Flush();

 private:
  void WriteWaitingTexts();

  const Effects effects_;
  std::condition_variable finished_;
  std::mutex mutex_;  // guards the next two
  std::optional<std::string> waiting_;
  std::optional<std::chrono::steady_clock::time_point> busy_since_;
  std::optional<std::string> saved_ = std::string();  // of the thread; absent while writes fail
  WorkerPool thread_{{.min_threads = 1}};
};

}  // namespace keelson::net
