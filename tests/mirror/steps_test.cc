// The states of a device that the simulator does not reach: failing disks, and old copies.
#include "cluster/mirror/steps.h"

#include <gtest/gtest.h>

namespace keelson::mirror {
namespace {

Facts HealthyFactsOf(const std::string& host) {
  static const auto* const peer = new model::MirrorReport{.image_bytes = 1, .mounted = true};
  return {.host = host,
          .saved = {.record = {.bytes = 1, .primary = "h1", .copy = "h2", .formatted = true},
                    .filesystem_bytes = 1},
          .device = {.image_bytes = 1,
                     .up = true,
                     .primary = host == "h1",
                     .mounted = host == "h1",
                     .disk = DiskState::kUpToDate,
                     .peer_disk = DiskState::kUpToDate,
                     .connection = Connection::kConnected},
          .is_valid = true,
          .copy_is_current = true,
          .peer = peer};
}

TEST(StepsTest, TheCopiesAreVerifiedOnceAWeek) {
  Facts facts = HealthyFactsOf("h1");
  EXPECT_EQ(NextStep(facts), Step::kNone);
  facts.now = kVerifyInterval;
  EXPECT_EQ(NextStep(facts), Step::kStartVerify);
  facts.saved.verified = model::Verification{.at = 1};
  EXPECT_EQ(NextStep(facts), Step::kNone);
}

TEST(StepsTest, FlushesAreTurnedOffAgainWithoutHoldingUpAFence) {
  Facts facts = HealthyFactsOf("h1");
  facts.may_get_flushes = true;
  EXPECT_EQ(NameOf(NextStep(facts)), "turn off flushes");
  EXPECT_TRUE(MayHang(NextStep(facts)));
  facts.device.connection = Connection::kSyncing;
  EXPECT_EQ(NextStep(facts), Step::kFence);
  facts.copy_is_current = false;
  EXPECT_EQ(NameOf(NextStep(facts)), "turn off flushes");
  facts.device.suspended = true;
  EXPECT_EQ(NextStep(facts), Step::kResume);
}

TEST(StepsTest, ThePrimaryFencesACopyWhoseDiskHasFailed) {
  Facts facts = HealthyFactsOf("h1");
  facts.device.peer_disk = DiskState::kInconsistent;
  EXPECT_EQ(NextStep(facts), Step::kFence);
}

TEST(StepsTest, ThePrimaryFencesTheCopyBeforeItMovesTheConnectionIntoTheTunnel) {
  Facts facts = HealthyFactsOf("h1");
  facts.tunnel_changed = true;
  EXPECT_EQ(NextStep(facts), Step::kFence);
  facts.copy_is_current = false;
  EXPECT_EQ(NextStep(facts), Step::kDisconnect);
  facts.device.connection = Connection::kStandAlone;
  EXPECT_EQ(NextStep(facts), Step::kConnect);
}

// DRBD marks a disk as inconsistent after an error in the data, and as failed after one in its
// metadata.
TEST(StepsTest, APrimaryWithADiskErrorMarksACompleteCopyAsCurrent) {
  for (const DiskState disk : {DiskState::kInconsistent, DiskState::kFailed}) {
    Facts facts = HealthyFactsOf("h1");
    facts.copy_is_current = false;
    facts.device.disk = disk;
    EXPECT_EQ(NextStep(facts), Step::kMarkCurrent);
    // DRBD offers a stale copy to an inconsistent primary as the source of a resync.
    facts.device.connection = Connection::kSyncing;
    EXPECT_NE(NextStep(facts), Step::kMarkCurrent);
  }
}

TEST(StepsTest, AFailedDiskIsNotAttachedAgainWhileTheStoreTrustsBothCopies) {
  for (const char* host : {"h1", "h2"}) {
    Facts facts = HealthyFactsOf(host);
    facts.device.disk = DiskState::kFailed;
    EXPECT_EQ(NextStep(facts), Step::kNone) << host;
  }
}

TEST(StepsTest, AnOutdatedDiskIsPromotedOnlyOnRequest) {
  Facts facts = HealthyFactsOf("h1");
  facts.device = {.image_bytes = 1, .up = true, .disk = DiskState::kOutdated};
  EXPECT_EQ(NextStep(facts), Step::kNone);
  facts.saved.record.forced = true;
  EXPECT_EQ(NextStep(facts), Step::kPromote);
}

TEST(StepsTest, AFormerCopyKeepsItsImageUntilItsSuccessorIsCurrent) {
  Facts facts = HealthyFactsOf("h3");
  facts.device = {.image_bytes = 1};
  EXPECT_EQ(NextStep(facts), Step::kDestroy);
  facts.copy_is_current = false;
  EXPECT_EQ(NextStep(facts), Step::kNone);
}

}  // namespace
}  // namespace keelson::mirror
