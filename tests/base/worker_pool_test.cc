#include "base/worker_pool.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <pthread.h>

#include <atomic>
#include <future>
#include <latch>
#include <memory>
#include <set>

namespace keelson {
namespace {

TEST(WorkerPoolTest, OneThreadFinishesAllTasksInOrder) {
  std::vector<int> order;
  WorkerPool pool;
  for (int i = 0; i < 4; ++i) pool.Add([&order, i] { order.push_back(i); });
  pool.Finish();
  EXPECT_THAT(order, ::testing::ElementsAre(0, 1, 2, 3));
}

TEST(WorkerPoolTest, BlockedTasksGetThreadsUpToTheMaximum) {
  std::latch all_added(1);
  std::latch three_run(3);
  std::vector<std::thread::id> threads(9);
  WorkerPool pool({.max_threads = 3});
  for (size_t i = 0; i < threads.size(); ++i) {
    pool.Add([&, i] {
      threads[i] = std::this_thread::get_id();
      if (i < 3) three_run.arrive_and_wait();
      all_added.wait();
    });
  }
  all_added.count_down();
  pool.Finish();
  EXPECT_EQ(std::set(threads.begin(), threads.end()).size(), 3u);
}

TEST(WorkerPoolTest, DestructionWaitsForTheRunningTaskAndDropsTheOthers) {
  std::latch started(1);
  std::latch dropped(1);
  std::string ran;
  {
    WorkerPool pool;
    pool.Add([&] {
      started.count_down();
      dropped.wait();
      ran += "first";
    });
    std::shared_ptr<std::latch> on_drop(&dropped, [](std::latch* latch) { latch->count_down(); });
    pool.Add([&ran, on_drop = std::move(on_drop)] { ran += "second"; });
    started.wait();
  }
  EXPECT_EQ(ran, "first");
}

TEST(WorkerPoolTest, AnIdleThreadEndsAndALaterTaskStartsAnother) {
  WorkerPool pool({.idle_timeout = std::chrono::milliseconds(1)});
  for (int round = 0; round < 3; ++round) {
    const auto ended = std::make_shared<std::promise<int>>();
    std::future<int> result = ended->get_future();
    pool.Add([ended, round] {
      thread_local std::shared_ptr<void> at_exit;
      at_exit = std::shared_ptr<void>(nullptr, [ended, round](void*) { ended->set_value(round); });
    });
    EXPECT_EQ(result.get(), round);
  }
}

TEST(WorkerPoolTest, NoTaskIsLostWhileThreadsComeAndGo) {
  WorkerPool pool({.min_threads = 1, .max_threads = 4, .idle_timeout = {}});
  std::atomic<int> done = 0;
  RunInParallel(4, [&](size_t) {
    for (int i = 0; i < 200; ++i) pool.Add([&done] { ++done; });
  });
  pool.Finish();
  EXPECT_EQ(done, 800);
}

TEST(WorkerPoolTest, ThreadsHaveTheNameOfThePool) {
  char name[16] = {};
  WorkerPool pool({.min_threads = 1, .name = "test-pool"});
  pool.Add([&name] { pthread_getname_np(pthread_self(), name, sizeof(name)); });
  pool.Finish();
  EXPECT_STREQ(name, "test-pool");
}

TEST(WorkerPoolTest, ParallelCallsRunAtTheSameTime) {
  std::latch all_run(3);
  std::vector<size_t> seen(3);
  RunInParallel(seen.size(), [&](size_t i) {
    all_run.arrive_and_wait();
    seen[i] = i + 1;
  });
  EXPECT_THAT(seen, ::testing::ElementsAre(1, 2, 3));
}

}  // namespace
}  // namespace keelson
