// Threads for work that blocks.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <list>
#include <mutex>
#include <string>
#include <thread>

namespace keelson {

struct WorkerPoolOptions {
  // These threads start with the pool and stay. Others start when a task finds no idle thread, and
  // end after `idle_timeout` without a task.
  size_t min_threads = 0;
  size_t max_threads = 1;
  std::chrono::milliseconds idle_timeout = std::chrono::seconds(10);
  // The name of the threads in `top`, 15 characters at most. If it is empty, they inherit one.
  std::string name = {};
  // Lowers the CPU and I/O priority of the threads, if the system permits it.
  bool low_priority = false;
};

// Tasks start in the order in which they were added. With one thread they also end in that order.
class WorkerPool {
 public:
  explicit WorkerPool(WorkerPoolOptions options = {});
  // Waits for the running tasks and drops the queued ones. REQUIRES: not called by a task.
  ~WorkerPool();
  WorkerPool(const WorkerPool&) = delete;
  WorkerPool& operator=(const WorkerPool&) = delete;

  // Queues `task`, or drops it if the pool is stopping. Any thread, also a task.
  void Add(std::function<void()> task);

  // Runs all queued tasks, then ends the threads. REQUIRES: not called by a task.
  void Finish();

 private:
  using Threads = std::list<std::thread>;

  void StartThread();
  void Work(Threads::iterator self);
  bool AwaitTask(std::unique_lock<std::mutex>& lock);

  const WorkerPoolOptions options_;
  std::condition_variable changed_;
  std::mutex mutex_;  // guards what follows
  std::deque<std::function<void()>> tasks_;
  Threads threads_;      // does not change once stopping_ is set
  std::thread retired_;  // the last thread that timed out; the next one, or Finish, joins it
  size_t idle_ = 0;
  bool stopping_ = false;
};

// Calls work(0) to work(count - 1) at the same time, each on its own thread, and waits for all.
void RunInParallel(size_t count, const std::function<void(size_t index)>& work);

}  // namespace keelson
