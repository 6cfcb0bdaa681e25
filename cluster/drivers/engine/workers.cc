#include "cluster/drivers/engine/workers.h"

#include <algorithm>

namespace keelson::engine {

Workers::Workers(client::EventLoop loop, int max_threads)
    : loop_(std::move(loop)),
      runs_inline_(max_threads == 0),
      pool_({.max_threads = static_cast<size_t>(std::max(max_threads, 1))}) {}

void Workers::Add(std::function<void()> task) {
  if (runs_inline_) return task();
  pool_.Add(std::move(task));
}

}  // namespace keelson::engine
