#include "base/worker_pool.h"

#include <utility>
#include <vector>

#include "base/check.h"
#include "base/os.h"

namespace keelson {

WorkerPool::WorkerPool(WorkerPoolOptions options) : options_(std::move(options)) {
  KEELSON_CHECK(options_.max_threads > 0 && options_.min_threads <= options_.max_threads,
                "a pool may start a thread, and as many as its minimum");
  const std::lock_guard lock(mutex_);
  while (threads_.size() < options_.min_threads) StartThread();
}

WorkerPool::~WorkerPool() {
  // The tasks are destroyed without the lock: their destructors may call Add.
  std::deque<std::function<void()>> dropped;
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    dropped.swap(tasks_);
  }
  dropped.clear();
  Finish();
}

void WorkerPool::Add(std::function<void()> task) {
  bool wake = false;
  {
    const std::lock_guard lock(mutex_);
    if (stopping_) return;
    tasks_.push_back(std::move(task));
    wake = idle_ >= tasks_.size();
    if (!wake && threads_.size() < options_.max_threads) StartThread();
  }
  // Notifies without the lock, so that the woken thread does not block on it.
  if (wake) changed_.notify_one();
}

void WorkerPool::Finish() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_all();
  for (std::thread& thread : threads_) {
    if (thread.joinable()) thread.join();
  }
  if (retired_.joinable()) retired_.join();
}

// REQUIRES: the mutex is held.
void WorkerPool::StartThread() {
  const auto self = threads_.emplace(threads_.end());
  *self = std::thread([this, self] { Work(self); });
}

void WorkerPool::Work(Threads::iterator self) {
  if (!options_.name.empty()) os::NameThisThread(options_.name.c_str());
  if (options_.low_priority) os::LowerPriorityOfThisThread();
  std::unique_lock lock(mutex_);
  while (AwaitTask(lock)) {
    std::function<void()> task = std::move(tasks_.front());
    tasks_.pop_front();
    lock.unlock();
    task();
    task = nullptr;
    lock.lock();
  }
  if (stopping_) return;
  std::thread previous = std::exchange(retired_, std::move(*self));
  threads_.erase(self);
  lock.unlock();
  if (previous.joinable()) previous.join();
}

// Returns false if this thread is to end.
bool WorkerPool::AwaitTask(std::unique_lock<std::mutex>& lock) {
  const auto has_work = [this] { return stopping_ || !tasks_.empty(); };
  const auto is_spare = [this] { return threads_.size() > options_.min_threads; };
  ++idle_;
  if (is_spare()) changed_.wait_for(lock, options_.idle_timeout, has_work);
  if (!is_spare()) changed_.wait(lock, has_work);
  --idle_;
  return !tasks_.empty();
}

void RunInParallel(size_t count, const std::function<void(size_t index)>& work) {
  std::vector<std::thread> threads;
  threads.reserve(count);
  for (size_t i = 0; i < count; ++i) threads.emplace_back([&work, i] { work(i); });
  for (std::thread& thread : threads) thread.join();
}

}  // namespace keelson
