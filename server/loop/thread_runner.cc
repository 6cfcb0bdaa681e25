#include "server/loop/thread_runner.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/worker_pool.h"

namespace keelson::server {
namespace {

int64_t MonotonicNanos() { return std::chrono::steady_clock::now().time_since_epoch().count(); }

}  // namespace

class ThreadRunner::LaneThread {
 public:
  LaneThread(Loop& loop, std::string name, bool low_priority, size_t threads = 1)
      : loop_(loop),
        options_{.min_threads = threads,
                 .max_threads = threads,
                 .name = std::move(name),
                 .low_priority = low_priority} {}

  void Start() {
    KEELSON_CHECK(!thread_, "a lane starts once");
    thread_.emplace(options_);
  }

  void Stop() {
    if (thread_) thread_->Finish();
    thread_.reset();
  }

  void Enqueue(std::function<void()> work, std::function<void()> done) {
    KEELSON_CHECK(thread_.has_value(), "jobs only between Start and Stop");
    thread_->Add([this, job = Job{std::move(work), std::move(done), MonotonicNanos(),
                                  queued_++}]() mutable { Execute(std::move(job)); });
  }

  LaneStats Stats() const {
    return {jobs_done_.load(), handoff_nanos_.load(), max_handoff_nanos_.load(),
            busy_nanos_.load()};
  }

 private:
  struct Job {
    std::function<void()> work;
    std::function<void()> done;
    int64_t queued_at = 0;
    uint64_t number = 0;
  };

  void Execute(Job job) {
    const int64_t started = MonotonicNanos();
    job.work();
    // Whatever the work holds is released here, not on the loop.
    job.work = nullptr;
    const auto busy = static_cast<uint64_t>(MonotonicNanos() - started);
    const auto handoff = static_cast<uint64_t>(started - job.queued_at);
    const std::lock_guard lock(mutex_);
    jobs_done_.fetch_add(1);
    handoff_nanos_.fetch_add(handoff);
    busy_nanos_.fetch_add(busy);
    if (handoff > max_handoff_nanos_.load()) max_handoff_nanos_.store(handoff);
    finished_.emplace(job.number, std::move(job.done));
    for (; finished_.contains(posted_); ++posted_)
      loop_.Post(std::move(finished_.extract(posted_).mapped()));
  }

  Loop& loop_;
  const WorkerPoolOptions options_;
  std::optional<WorkerPool> thread_;

  uint64_t queued_ = 0;

  std::mutex mutex_;  // It guards all writes to the rest.
  uint64_t posted_ = 0;
  std::map<uint64_t, std::function<void()>> finished_;  // These wait for an earlier job.
  std::atomic<uint64_t> jobs_done_ = 0;
  std::atomic<uint64_t> handoff_nanos_ = 0;
  std::atomic<uint64_t> max_handoff_nanos_ = 0;
  std::atomic<uint64_t> busy_nanos_ = 0;
};

ThreadRunner::ThreadRunner(Loop& loop, size_t read_threads)
    : lanes_{
          std::make_unique<LaneThread>(loop, "kvd-wal", false),
          std::make_unique<LaneThread>(loop, "kvd-store", true),
          std::make_unique<LaneThread>(loop, "kvd-read", false, std::max<size_t>(read_threads, 1)),
          std::make_unique<LaneThread>(loop, "kvd-apply", false),
          std::make_unique<LaneThread>(loop, "kvd-json", false),
          std::make_unique<LaneThread>(loop, "kvd-password", true),
          std::make_unique<LaneThread>(loop, "kvd-segments", false),
          std::make_unique<LaneThread>(loop, "kvd-fetch", false,
                                       std::max<size_t>(read_threads, 1))} {}

ThreadRunner::~ThreadRunner() { Stop(); }

void ThreadRunner::Start() {
  for (const auto& lane : lanes_) lane->Start();
}

void ThreadRunner::Stop() {
  for (const auto& lane : lanes_) lane->Stop();
}

void ThreadRunner::Run(Lane lane, std::function<void()> work, std::function<void()> done) {
  ThreadOf(lane).Enqueue(std::move(work), std::move(done));
}

ThreadRunner::LaneStats ThreadRunner::Stats(Lane lane) const { return ThreadOf(lane).Stats(); }

ThreadRunner::LaneThread& ThreadRunner::ThreadOf(Lane lane) const {
  return *lanes_[static_cast<size_t>(lane)];
}

}  // namespace keelson::server
