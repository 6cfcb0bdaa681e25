// What every agent follows of all other hosts: the product's view cache, many times.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "client/keelson/client.h"
#include "client/keelson/internal/timer_thread.h"
#include "cluster/agent/view_cache.h"

namespace keelson::bench {

// Thread-safe. It lives as long as the process.
class Followers {
 public:
  Followers(const std::vector<std::string>& endpoints, size_t count);

  // How many have read everything, and how far the last one is, as JSON.
  std::string Figures();

 private:
  const std::shared_ptr<client::internal::TimerThread> loop_ =
      std::make_shared<client::internal::TimerThread>();
  std::vector<std::unique_ptr<client::Client>> clients_;
  std::vector<std::unique_ptr<agent::ViewCache>> followers_;
  int64_t told_ = 0;  // how often one had something new for its host
};

// Containers whose states change, at a steady rate.
class Changes {
 public:
  Changes(const std::vector<std::string>& endpoints, size_t count, size_t per_second);

  // How many are stored, and the revision of the last one, as JSON.
  std::string Figures();

 private:
  void Change(size_t number);

  const std::shared_ptr<client::internal::TimerThread> loop_ =
      std::make_shared<client::internal::TimerThread>();
  const std::unique_ptr<client::Client> client_;
  int64_t stored_ = 0;
  int64_t revision_ = 0;
};

}  // namespace keelson::bench
