// storage/wal/README.md, "What a start writes".
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "tests/wal/wal_harness.h"

namespace keelson::storage {
namespace {

// Runs `count` short lives, each of which writes one entry.
void RunShortLives(WalHarness& log, uint64_t count) {
  for (uint64_t index = 1; index <= count; ++index) {
    log.CrashAndOpen();
    log.AppendRange(index, index, 1);
    log.MustWrite();
  }
}

TEST(WalResume, ShortLivesShareOneSegment) {
  WalHarness log;
  log.options.append_at_open = true;
  RunShortLives(log, 8);
  log.LosePowerAndOpen();
  EXPECT_EQ(log.SegmentPaths().size(), 1u);
  EXPECT_EQ(log.Ids(), "1/1 2/1 3/1 4/1 5/1 6/1 7/1 8/1");
}

TEST(WalResume, UnusedSpaceOfEarlierSegmentsIsReturned) {
  WalHarness log;
  log.options.on_demand_bytes = 1 << 20;
  RunShortLives(log, 8);
  EXPECT_LT(log.fs.UsedBytes(), 2u << 20);
  log.LosePowerAndOpen();
  EXPECT_EQ(log.Ids(), "1/1 2/1 3/1 4/1 5/1 6/1 7/1 8/1");
}

TEST(WalResume, ALogOpensAndGrowsWithNoByteFree) {
  WalHarness log;
  log.options.append_at_open = true;
  RunShortLives(log, 1);
  log.fs.SetQuota(0);
  log.CrashAndOpen();
  log.AppendRange(2, 2, 1);
  log.MustWrite();
  log.LosePowerAndOpen();
  EXPECT_EQ(log.Ids(), "1/1 2/1");
}

TEST(WalResume, AGroupWhoseSyncFailedIsDurableAfterTheNextStart) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    WalHarness log(seed);
    log.options.append_at_open = true;
    log.MustOpen();
    log.AppendRange(1, 3, 1, 3000);
    log.fs.FailNth(DiskOp::kSync, 1, ".wal");
    ASSERT_FALSE(log.Write().ok());
    log.CrashAndOpen();
    const std::string reported = log.Ids();
    log.LosePowerAndOpen();
    EXPECT_EQ(log.Ids(), reported);
  }
}

TEST(WalResume, ARepeatThatFindsNoSpaceWaitsWhileTheLogIsReadable) {
  WalHarness log;
  log.options.append_at_open = true;
  RunShortLives(log, 2);
  log.fs.SetCopyOnWrite(true);
  log.fs.SetQuota(0);
  log.CrashAndOpen();
  EXPECT_TRUE(log.wal->repeat_waits());
  EXPECT_EQ(log.Ids(), "1/1 2/1");
  log.AppendRange(3, 3, 1);
  EXPECT_TRUE(absl::IsResourceExhausted(log.Write()));
  log.fs.SetQuota(1 << 30);
  log.MustWrite();
  EXPECT_FALSE(log.wal->repeat_waits());
  log.LosePowerAndOpen();
  EXPECT_EQ(log.Ids(), "1/1 2/1 3/1");
}

}  // namespace
}  // namespace keelson::storage
