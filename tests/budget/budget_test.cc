#include "server/budget/budget.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "server/budget/long_read.h"
#include "server/rpc/connection_budget.h"
#include "tests/fakes/fakes.h"

namespace keelson::server {
namespace {

using std::chrono::milliseconds;

class BudgetTest : public testing::Test {
 protected:
  void Settle() {
    for (int i = 0; i < 100; ++i) {
      loop_.Pass(milliseconds(2));
      loop_.Run();
      runner_.RunAll();
    }
  }

  void Read(const AccountPtr& account, uint64_t nanos, size_t bytes = 1) {
    budget_.ReadLater(account, 0, [this, account, nanos, bytes](size_t max_bytes) {
      budget_.ChargeRead(*account, nanos);
      if (bytes <= max_bytes) served_ += account->peer();
      return bytes <= max_bytes;
    });
  }

  // Makes a response of `size` bytes, which its client reads at once.
  void Build(LongRead& read, size_t size, size_t built = 0) {
    read.SetBuilt(built);
    peak_ = std::max(peak_, budget_.ledger().memory.responses());
    if (built < size)
      return read.Run(
          Runner::Lane::kRead, [] {},
          [this, &read, size, built] { Build(read, size, built + 10'000); });
    served_ += '.';
    read.SetUnsent(0);
  }

  FakeLoop loop_;
  FakeRunner runner_{Runner::Lane::kRead};
  Budget budget_{loop_,
                 runner_,
                 {.memory_bytes = 1'000'000,
                  .small_bytes = 1000,
                  .reserve_bytes = 10'000,
                  .uploads = 1,
                  .min_progress_bytes = 5000,
                  .turn_nanos = 1'000'000}};
  const AccountPtr a_ = budget_.Open("a");
  const AccountPtr b_ = budget_.Open("b");
  std::string served_;
  size_t peak_ = 0;
};

TEST_F(BudgetTest, ATurnServesReadsOnlyForItsTime) {
  for (int i = 0; i < 10; ++i) Read(a_, 500'000);
  loop_.RunTurn();
  EXPECT_EQ(served_, "aa");
  EXPECT_FALSE(MayReadNow(b_));
}

TEST_F(BudgetTest, ClientsTakeTurnsByCost) {
  for (int i = 0; i < 3; ++i) Read(a_, 300'000);
  for (int i = 0; i < 6; ++i) Read(b_, 100'000);
  loop_.Run();
  EXPECT_EQ(served_, "abbbabbba");
}

TEST_F(BudgetTest, ASliceOvertakesTheBacklogOfAnotherClient) {
  for (const AccountPtr& account : {a_, a_, a_, a_, a_, b_})
    budget_.RunOnLane(
        Runner::Lane::kRead, account, [] {}, [this, account] { served_ += account->peer(); });
  runner_.RunAll();
  EXPECT_EQ(served_, "aabaaa");
}

TEST_F(BudgetTest, AClientOverItsShareWaitsWhileAnotherIsServed) {
  MemoryHold unread(a_, MemoryUse::kUnread, 600'000);
  Read(a_, 1);
  Read(b_, 1, 50'000);
  Settle();
  EXPECT_EQ(served_, "b");
  unread.Set(0);
  Settle();
  EXPECT_EQ(served_, "ba");
  EXPECT_EQ(loop_.timers(), 0U);
}

TEST_F(BudgetTest, OnlySmallResponsesPassWhileTheMemoryIsFull) {
  const MemoryHold unread(a_, MemoryUse::kUnread, 1'250'000);
  Read(b_, 1, 50'000);
  Read(b_, 1);
  Settle();
  EXPECT_EQ(served_, "b");
}

TEST_F(BudgetTest, AClientThatHoldsNothingGetsALargeValueFromTheReserve) {
  const MemoryHold unread(a_, MemoryUse::kUnread, 1'000'000);
  Read(a_, 1, 50'000);
  Read(b_, 1, 50'000);
  Settle();
  EXPECT_EQ(served_, "b");
}

TEST_F(BudgetTest, ResponsesThatExceedTheLimitAreBuiltOneAfterTheOther) {
  std::list<LongRead> reads;
  for (int i = 0; i < 20; ++i) Build(reads.emplace_back(runner_, budget_.Open("c")), 2'000'000);
  Settle();
  EXPECT_EQ(served_.size(), 20U);
  EXPECT_LE(peak_, 3'000'000U);
  EXPECT_EQ(budget_.ledger().memory.all(), 0U);
}

TEST_F(BudgetTest, WritesOvertakeTheBacklogOfAnotherClient) {
  WriteWindow& window = budget_.writes();
  const uint64_t large = window.CostOf(1 << 20, 1);
  for (const AccountPtr& account : {a_, a_, a_, a_, a_, a_, a_, a_, b_}) {
    if (!window.TryEnter(*account, large))
      window.Wait(account, large, [this, account] { served_ += account->peer(); });
  }
  window.Leave(*a_, large);
  window.Leave(*a_, large);
  loop_.Run();
  EXPECT_EQ(served_, "ba");
}

TEST_F(BudgetTest, ALightClientPassesTheBacklogAndNarrowsTheWindowForASecond) {
  WriteWindow& window = budget_.writes();
  const uint64_t large = window.CostOf(1 << 20, 1);
  for (int i = 0; i < 20; ++i) {
    if (!window.TryEnter(*a_, large)) window.Wait(a_, large, [this] { served_ += 'a'; });
  }
  EXPECT_TRUE(window.TryEnter(*b_, window.CostOf(100, 1)));
  for (int i = 0; i < 4; ++i) window.Leave(*a_, large);
  loop_.Run();
  EXPECT_EQ(served_, "a");
  loop_.Pass(milliseconds(1000));
  window.Leave(*b_, window.CostOf(100, 1));
  loop_.Run();
  EXPECT_EQ(served_, "aaaa");
}

TEST_F(BudgetTest, ASlowCommitWidensTheWindowOfWrites) {
  WriteWindow& window = budget_.writes();
  ASSERT_TRUE(window.TryEnter(*a_, 512));
  loop_.Pass(milliseconds(300));
  window.Leave(*a_, 512);
  for (int i = 0; i < 16'000; ++i) ASSERT_TRUE(window.TryEnter(*a_, 512));
}

TEST_F(BudgetTest, AHeavyPrefixIsFoundAmongManyLightOnes) {
  Traffic& traffic = budget_.traffic();
  const Traffic::Id id = traffic.Begin();
  for (int i = 0; i < 5000; ++i) {
    traffic.AddRequest(a_, "", std::to_string(i), 1);
    if (i >= 4000) traffic.AddRequest(a_, "", "/registry/pods/default/" + std::to_string(i), 1);
  }
  const TrafficRow heaviest = traffic.End(id, 1).prefixes.at(0);
  EXPECT_EQ(heaviest.name, "/registry/pods/");
  EXPECT_EQ(heaviest.requests, 1000U);
}

class ConnectionBudgetTest : public BudgetTest,
                             private SessionHost,
                             private MethodTable,
                             private HttpEndpoints {
 protected:
  void PassStallTimeout() { context_.deadlines.Expire(now_ += BudgetOptions().stall_timeout); }

  DeadlineQueue::Time now_;
  SessionContext context_{{.now = [this] { return now_; }}, *this, *this};
  ConnectionBudget first_{context_, *this, a_, [this] { first_.End(); }};
  ConnectionBudget second_{context_, *this, b_, [this] { second_.End(); }};

 private:
  void Wake() override {}
  const Method* Find(std::string_view) const override { return nullptr; }
  bool HasService(std::string_view) const override { return false; }
  void Handle(const HttpRequest&, std::shared_ptr<HttpReply>) override {}
};

TEST_F(ConnectionBudgetTest, AStalledClientStaysWhileNoRequestNeedsItsMemory) {
  first_.SetMemory(0, 900'000);
  PassStallTimeout();
  EXPECT_FALSE(a_->closed());
}

TEST_F(ConnectionBudgetTest, AStalledClientIsEvictedAndASlowOneStays) {
  first_.SetMemory(0, 2'000'000);
  second_.SetMemory(0, 2'000'000);
  second_.OnSent(5000);
  PassStallTimeout();
  EXPECT_TRUE(a_->closed());
  EXPECT_FALSE(b_->closed());
}

TEST_F(ConnectionBudgetTest, ASlowReaderIsRefusedBeforeItsQueueTakesTheMemoryOfOthers) {
  first_.SetMemory(0, 500'000);
  const MemoryHold flood(a_, MemoryUse::kQueued, 130'000);
  const MemoryHold few(b_, MemoryUse::kQueued, 5000);
  EXPECT_TRUE(a_->HasTooManyRequests());
  EXPECT_FALSE(b_->HasTooManyRequests());
  EXPECT_TRUE(b_->MayRespondLarge());
}

TEST_F(ConnectionBudgetTest, AQueueThatWaitsForAWindowUpdateDoesNotPauseItsOwnConnection) {
  const MemoryHold queue(a_, MemoryUse::kQueued, 600'000);
  first_.SetMemory(2000, 500'000);
  EXPECT_TRUE(first_.MayRead());
}

TEST_F(ConnectionBudgetTest, PartialRequestsThatFillTheMemoryAreCompletedInTurn) {
  first_.SetMemory(600'000, 0);
  second_.SetMemory(600'000, 0);
  EXPECT_TRUE(first_.MayRead());
  EXPECT_FALSE(second_.MayRead());
  first_.OnReceived(5000);
  PassStallTimeout();
  EXPECT_FALSE(b_->closed());
  first_.SetMemory(0, 0);
  EXPECT_TRUE(second_.MayRead());
}

}  // namespace
}  // namespace keelson::server
