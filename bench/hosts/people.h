// People who bring applications, and note when the store has placed the containers and when they
// run.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "client/keelson/client.h"
#include "client/keelson/internal/timer_thread.h"

namespace keelson::bench {

// Thread-safe. It lives as long as the process.
class People {
 public:
  struct Options {
    std::vector<std::string> endpoints = {};
    size_t apps = 0;
    size_t replicas = 0;        // containers of each
    size_t per_second = 0;      // applications that are brought; 0: all at once
    size_t at_once = SIZE_MAX;  // further ones wait until another application is ready
  };

  explicit People(const Options& options);

  std::string Figures();

 private:
  using Instant = client::internal::Instant;

  void Bring(size_t number);
  void Next();
  void Take(const client::WatchBatch& batch);

  const Options options_;
  const std::shared_ptr<client::internal::TimerThread> loop_ =
      std::make_shared<client::internal::TimerThread>();
  const std::unique_ptr<client::Client> client_;
  // On the loop's thread:
  std::unique_ptr<client::Watcher> watcher_;
  std::map<std::string, Instant> brought_;  // when each application was sent to the store
  std::set<std::string> ready_;             // applications all of which runs
  std::vector<double> placed_ms_;           // from then until a watcher hears of each container
  int64_t removed_ = 0;
  Instant first_ = absl::InfiniteDuration();
  Instant last_placed_;
  Instant last_ready_;
};

}  // namespace keelson::bench
