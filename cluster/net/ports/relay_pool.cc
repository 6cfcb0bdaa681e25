#include "cluster/net/ports/relay_pool.h"

#include <algorithm>
#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <thread>
#include <utility>

namespace keelson::net {

struct RelayPool::Worker {
  Worker() : loop(1), work(asio::make_work_guard(loop)), thread([this] { loop.run(); }) {}
  ~Worker() {
    loop.stop();
    thread.join();
  }

  std::atomic<int> open{0};  // lives longer than the loop, whose connections count down here
  asio::io_context loop;
  asio::executor_work_guard<asio::io_context::executor_type> work;
  std::thread thread;
};

RelayPool::RelayPool(int threads) {
  if (threads <= 0) threads = static_cast<int>(std::max(1u, std::thread::hardware_concurrency()));
  for (int i = 0; i < threads; ++i) workers_.push_back(std::make_unique<Worker>());
}

RelayPool::~RelayPool() = default;

void RelayPool::Carry(RelayOrder order) {
  Worker& worker = **std::min_element(
      workers_.begin(), workers_.end(),
      [](const auto& a, const auto& b) { return a->open.load() < b->open.load(); });
  ++worker.open;
  asio::post(worker.loop, [&worker, order = std::move(order)]() mutable {
    StartRelay(worker.loop, std::move(order), worker.open);
  });
}

int RelayPool::open() const {
  int open = 0;
  for (const auto& worker : workers_) open += worker->open;
  return open;
}

}  // namespace keelson::net
