#include "server/loop/thread_runner.h"

#include <atomic>
#include <chrono>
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
  LaneThread(Loop& loop, std::string name, bool low_priority)
      : loop_(loop),
        options_{.min_threads = 1, .name = std::move(name), .low_priority = low_priority} {}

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
    thread_->Add([this, job = Job{std::move(work), std::move(done), MonotonicNanos()}]() mutable {
      Execute(std::move(job));
    });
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
  };

  void Execute(Job job) {
    const int64_t started = MonotonicNanos();
    job.work();
    // Whatever the work holds is released here, not on the loop.
    job.work = nullptr;
    const auto busy = static_cast<uint64_t>(MonotonicNanos() - started);
    const auto handoff = static_cast<uint64_t>(started - job.queued_at);
    jobs_done_.fetch_add(1);
    handoff_nanos_.fetch_add(handoff);
    busy_nanos_.fetch_add(busy);
    if (handoff > max_handoff_nanos_.load()) max_handoff_nanos_.store(handoff);
    loop_.Post(std::move(job.done));
  }

  Loop& loop_;
  const WorkerPoolOptions options_;
  std::optional<WorkerPool> thread_;

  // Written by the lane's thread only.
  std::atomic<uint64_t> jobs_done_ = 0;
  std::atomic<uint64_t> handoff_nanos_ = 0;
  std::atomic<uint64_t> max_handoff_nanos_ = 0;
  std::atomic<uint64_t> busy_nanos_ = 0;
};

ThreadRunner::ThreadRunner(Loop& loop)
    : lanes_{std::make_unique<LaneThread>(loop, "kvd-wal", false),
             std::make_unique<LaneThread>(loop, "kvd-store", true),
             std::make_unique<LaneThread>(loop, "kvd-read", false),
             std::make_unique<LaneThread>(loop, "kvd-apply", false),
             std::make_unique<LaneThread>(loop, "kvd-json", false),
             std::make_unique<LaneThread>(loop, "kvd-password", true)} {}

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
