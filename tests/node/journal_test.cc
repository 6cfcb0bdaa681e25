// What waits for the disk leaves once it is there, and not before.
#include "server/node/journal.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/fakes/fakes.h"
#include "tests/wal/wal_harness.h"

namespace keelson::server {
namespace {

using storage::EntryAt;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

class JournalTest : public ::testing::Test {
 protected:
  void SetUp() override {
    log_.MustOpen();
    journal_ = std::make_unique<Journal>(
        log_.wal.get(), &runner_, &loop_,
        Journal::Events{.on_synced = [this](Duration took) { synced_.push_back(took); },
                        .on_no_space = [this] { ++no_space_; },
                        .on_failed = [this](const absl::Status&) { ++failed_; }});
  }
  // An entry, and a message that waits for it.
  void Add(size_t bytes = 20) {
    raft::PersistBatch batch;
    batch.seq = ++seq_;
    batch.must_sync = true;
    batch.entries = {EntryAt(seq_, 1, storage::PayloadFor(seq_, 1, bytes))};
    raft::Message message;
    message.term = raft::Term(seq_);
    journal_->Add(std::move(batch), {message});
    EndTurn();
  }

  void EndTurn() {
    if (const auto completed = journal_->TakeCompleted()) {
      persisted_.push_back(completed->seq);
      for (const raft::Message& message : completed->released) {
        released_.push_back(message.term.value());
      }
    }
    journal_->TellIfIdle();
  }
  void RunJob() {
    runner_.RunOne();
    EndTurn();
  }

  // Over a log of one entry, at rest.
  void SaveMarker(bool* done) {
    Add();
    journal_->Kick();
    RunJob();
    journal_->SaveMarker({raft::Term(2), raft::Index(50)}, storage::Hard(2, 0, 50),
                         [done] { *done = true; });
  }

  storage::WalHarness log_;
  FakeLoop loop_;
  FakeRunner runner_{Runner::Lane::kWal};
  std::unique_ptr<Journal> journal_;
  uint64_t seq_ = 0;
  std::vector<uint64_t> persisted_;
  std::vector<uint64_t> released_;
  std::vector<Duration> synced_;
  int no_space_ = 0;
  int failed_ = 0;
};

TEST_F(JournalTest, SpareSegmentsAreMadeOnALaneOfTheirOwn) {
  FakeRunner segments(Runner::Lane::kSegments);
  Journal journal(log_.wal.get(), &segments, &loop_, {});
  journal.Upkeep(storage::Wal::Growth::kAllowed);
  ASSERT_TRUE(segments.RunOne());
  EXPECT_EQ(log_.wal->stats().ready, 1u);
}

TEST_F(JournalTest, OneWriteIsInFlightAndTakesAllThatQueuedMeanwhile) {
  Add();
  journal_->Kick();
  Add();
  Add();
  journal_->Kick();
  EXPECT_EQ(runner_.waiting(), 1u);
  EXPECT_TRUE(journal_->writing_since().has_value());
  EXPECT_THAT(released_, IsEmpty());
  RunJob();
  EXPECT_THAT(persisted_, ElementsAre(1u));
  EXPECT_THAT(released_, ElementsAre(1u));
  journal_->Kick();
  RunJob();
  EXPECT_THAT(persisted_, ElementsAre(1u, 3u));
  EXPECT_THAT(released_, ElementsAre(1u, 2u, 3u));
  EXPECT_FALSE(journal_->writing_since().has_value());
  journal_->Kick();
  EXPECT_EQ(runner_.waiting(), 0u) << "nothing is left to write";
}

TEST_F(JournalTest, HowLongAWriteTookIsMeasuredWhereItRuns) {
  loop_.SetStep(std::chrono::seconds(2));
  Add();
  journal_->Kick();
  RunJob();
  EXPECT_THAT(synced_, ElementsAre(std::chrono::seconds(2)));
}

TEST_F(JournalTest, AFullDiskKeepsTheBatchUntilItIsTriedAgain) {
  log_.fs.SetCapacity(log_.fs.UsedBytes());
  for (int i = 0; i < 20; ++i) Add(4000);
  journal_->Kick();
  RunJob();
  EXPECT_EQ(no_space_, 1);
  EXPECT_TRUE(journal_->disk_full());
  EXPECT_THAT(released_, IsEmpty());
  journal_->Kick();
  EXPECT_EQ(runner_.waiting(), 0u) << "not before there may be room";
  log_.fs.SetCapacity(uint64_t{1} << 40);
  journal_->Retry();
  RunJob();
  EXPECT_THAT(persisted_, ElementsAre(20u));
  EXPECT_EQ(released_.size(), 20u);
  EXPECT_EQ(failed_, 0);
}

TEST_F(JournalTest, WhoWaitsForRestIsCalledOnceEverythingIsThere) {
  int called = 0;
  journal_->WhenIdle([&called] { ++called; });
  EXPECT_EQ(called, 1) << "at once where nothing is to be written";
  Add();
  journal_->WhenIdle([&called] { ++called; });
  journal_->Kick();
  EXPECT_EQ(called, 1);
  RunJob();
  EXPECT_EQ(called, 2);
}

TEST_F(JournalTest, AMarkerReplacesTheLog) {
  bool done = false;
  SaveMarker(&done);
  EXPECT_FALSE(done);
  RunJob();
  EXPECT_TRUE(done);
  EXPECT_EQ(log_.wal->base(), (raft::EntryId{raft::Term(2), raft::Index(50)}));
}

TEST_F(JournalTest, ABatchBesideAMarkerDoesNotTakeItsCommitIndexBack) {
  bool done = false;
  SaveMarker(&done);
  raft::PersistBatch vote;
  vote.seq = ++seq_;
  vote.must_sync = true;
  vote.hard_state = storage::Hard(3, 2, 1);
  journal_->Add(std::move(vote), {});
  RunJob();
  EXPECT_TRUE(done);
  journal_->Kick();
  RunJob();
  EXPECT_THAT(persisted_, ElementsAre(1u, 2u));
  log_.LosePowerAndOpen();
  EXPECT_EQ(log_.recovery.hard_state, storage::Hard(3, 2, 50));
}

class DirectJournalTest : public JournalTest {
 protected:
  DirectJournalTest() {
    log_.options.direct = true;
    log_.options.on_demand_bytes = log_.options.segment_bytes = 256 << 10;
  }
  // Returns whether the write was started from the loop.
  bool Begin(size_t bytes = 20) {
    Add(bytes);
    journal_->Kick();
    return log_.fs.writes();
  }
  void EndWrite(const absl::Status& status = absl::OkStatus()) {
    log_.fs.EndWrite(status);
    EndTurn();
  }
};

TEST_F(DirectJournalTest, ASmallWriteNeedsNoThreadAndCountsOnlyOnceItHasEnded) {
  ASSERT_TRUE(Begin());
  EXPECT_EQ(runner_.waiting(), 0u);
  EXPECT_THAT(persisted_, IsEmpty());
  EndWrite();
  EXPECT_THAT(released_, ElementsAre(1u));
  log_.LosePowerAndOpen();
  EXPECT_EQ(log_.Ids(), "1/1");
}

TEST_F(DirectJournalTest, ALargeWriteAndTheNextFewGoToTheThread) {
  ASSERT_FALSE(Begin(100'000));
  do RunJob();
  while (!Begin() && seq_ < 100);
  ASSERT_EQ(seq_, 17u);
  EndWrite();
  EXPECT_EQ(released_.size(), 17u);
}

TEST_F(DirectJournalTest, TheThreadWritesWhatTheKernelHadNoMeansFor) {
  ASSERT_TRUE(Begin());
  EndWrite(absl::UnavailableError("no worker"));
  EXPECT_THAT(released_, IsEmpty());
  RunJob();
  EXPECT_THAT(released_, ElementsAre(1u));
}

TEST_F(DirectJournalTest, AFailedWriteIsNeitherAcknowledgedNorTriedAgain) {
  ASSERT_TRUE(Begin());
  EndWrite(absl::DataLossError("EIO"));
  EXPECT_EQ(failed_, 1);
  EXPECT_FALSE(Begin());
  EXPECT_EQ(runner_.waiting(), 0u);
  EXPECT_THAT(persisted_, IsEmpty());
}

TEST_F(DirectJournalTest, AWriteWithoutRoomGoesIntoAnotherSegmentLater) {
  ASSERT_TRUE(Begin());
  EndWrite(absl::ResourceExhaustedError("ENOSPC"));
  EXPECT_EQ(no_space_, 1);
  journal_->Retry();
  RunJob();
  log_.LosePowerAndOpen();
  EXPECT_EQ(log_.Ids(), "1/1");
}

}  // namespace
}  // namespace keelson::server
