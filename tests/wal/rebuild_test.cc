#include "storage/wal/rebuild.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <random>

#include "storage/fs/faulty_fs.h"

namespace keelson::storage {
namespace {

using raft::Index;
using raft::Term;

// Seven groups of one sector each. Entry i is in group i + 1, and the vote is in the last one.
class DamagedLog {
 public:
  static constexpr uint64_t kLast = 6;

  explicit DamagedLog(uint64_t seed = 1) : random_(seed) {
    options_.identity = {1, 2};
    options_.segment_bytes = options_.on_demand_bytes = 16 << 10;
    options_.random = [this] { return random_(); };
    const auto wal = Open();
    for (uint64_t i = 1; i <= kLast; ++i) {
      raft::PersistBatch batch;
      batch.seq = i;
      batch.hard_state = {Term(i == kLast ? 2 : 1), raft::NodeId(i == kLast ? 7 : 0), Index(i - 1)};
      batch.entries = {EntryAt(i)};
      (*wal)->Append(std::move(batch));
      auto job = (*wal)->TakeWrite();
      EXPECT_TRUE(job->Run().ok());
      EXPECT_TRUE((*wal)->WriteDone(std::move(job)).ok());
    }
  }

  static raft::Entry EntryAt(uint64_t i) {
    return raft::MakeEntry({Term(1), Index(i)}, raft::EntryType::kNormal,
                           std::make_shared<const std::string>(8, static_cast<char>('a' + i)));
  }
  static uint64_t GroupOf(uint64_t entry) { return kAreaOffset + entry * kWalSectorBytes; }

  void Flip(uint64_t byte, uint64_t bit = 0) {
    const auto names = fs.List("/log");
    const auto name = std::find_if(names->begin(), names->end(),
                                   [](const std::string& n) { return n.ends_with(".wal"); });
    ASSERT_TRUE(fs.FlipBit("/log/" + *name, byte * 8 + bit).ok());
  }
  absl::StatusOr<std::unique_ptr<Wal>> Open() { return Wal::Open(&fs, "/log", options_, &found_); }
  absl::Status Rebuild(uint64_t applied) {
    return RebuildLog(fs, "/log", options_,
                      {.applied = {Term(applied == 0 ? 0 : 1), Index(applied)}});
  }

  void ExpectAllAfter(uint64_t base) {
    const auto wal = Open();
    ASSERT_TRUE(wal.ok()) << wal.status();
    EXPECT_EQ(found_.hard_state, (raft::HardState{Term(2), raft::NodeId(7), Index(kLast - 1)}));
    ASSERT_EQ(found_.last, EntryAt(kLast).id());
    ASSERT_LE(found_.base.index, Index(base));
    for (uint64_t i = found_.base.index.value() + 1; i <= kLast; ++i) {
      const auto entries = (*wal)->Read(Index(i), Index(i + 1), 1);
      ASSERT_TRUE(entries.ok()) << entries.status();
      EXPECT_EQ(entries->front().bytes(), EntryAt(i).bytes());
    }
  }

  FaultyFileSystem fs{[this] { return random_(); }};

 private:
  std::mt19937_64 random_;
  WalOptions options_;
  WalRecovery found_;
};

TEST(LogRebuild, RepairsAFlippedBitUnlessItIsInAnEntryThatTheStoreLacks) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread changes the environment
  const uint64_t step = std::getenv("KEELSON_EVERY_BIT") != nullptr ? 1 : 23;
  for (uint64_t entry = 1; entry <= DamagedLog::kLast; ++entry) {
    for (uint64_t bit = 0; bit < (kFrameBytes + kEntryHeadBytes + 8) * 8; bit += step) {
      SCOPED_TRACE(::testing::Message() << "entry " << entry << ", bit " << bit);
      DamagedLog log;
      log.Flip(DamagedLog::GroupOf(entry), bit);
      ASSERT_TRUE(absl::IsDataLoss(log.Open().status()));
      const uint64_t written = log.fs.counters().bytes_written;
      const bool in_frame = bit < kFrameBytes * 8;
      if (in_frame || entry <= 3) {
        ASSERT_EQ(log.Rebuild(3), absl::OkStatus());
        log.ExpectAllAfter(in_frame ? 0 : entry);
      } else {
        ASSERT_TRUE(absl::IsDataLoss(log.Rebuild(3)));
        EXPECT_EQ(log.fs.counters().bytes_written, written);
      }
    }
  }
}

TEST(LogRebuild, SkipsALostFrameOnlyIfTheStoreHoldsItsEntries) {
  DamagedLog log;
  for (const uint64_t byte : {9, 20, 41}) log.Flip(DamagedLog::GroupOf(3) + byte);
  EXPECT_TRUE(absl::IsDataLoss(log.Rebuild(2)));
  ASSERT_EQ(log.Rebuild(3), absl::OkStatus());
  log.ExpectAllAfter(3);
}

TEST(LogRebuild, RefusesALogWhoseLastVoteIsLost) {
  DamagedLog log;
  for (const uint64_t byte : {9, 20, 41}) log.Flip(DamagedLog::GroupOf(DamagedLog::kLast) + byte);
  EXPECT_TRUE(absl::IsDataLoss(log.Rebuild(5)));
}

TEST(LogRebuild, SurvivesAPowerLossAtEveryStep) {
  for (uint64_t seed = 0; seed < 100; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    DamagedLog log(seed);
    log.Flip(kAreaOffset + 20);
    log.Flip(DamagedLog::GroupOf(2) + kFrameBytes + kEntryHeadBytes);
    log.fs.CutPowerAfter(seed % 10);
    log.Rebuild(3).IgnoreError();
    log.fs.PowerLoss();
    if (!log.Open().ok()) {
      ASSERT_EQ(log.Rebuild(3), absl::OkStatus());
    }
    log.ExpectAllAfter(2);
  }
}

TEST(LogRebuild, KeepsTheTwoNewestDamagedFiles) {
  DamagedLog log;
  for (int round = 0; round < 4; ++round) {
    log.Flip(kAreaOffset + 20);
    ASSERT_EQ(log.Rebuild(0), absl::OkStatus());
  }
  EXPECT_EQ(*log.fs.List("/log"), (std::vector<std::string>{SegmentFileName(3) + ".damaged",
                                                            SegmentFileName(4) + ".damaged",
                                                            SegmentFileName(5), "commit"}));
  log.ExpectAllAfter(0);
}

}  // namespace
}  // namespace keelson::storage
