
#include "tests/volume_backups/shop.h"

namespace keelson::backup {
namespace {

TEST_F(ShopTest, TagsDescribeABackupAndOtherSnapshotsAreLeftAlone) {
  const model::VolumeBackup backup = Saved("rows", kDay);
  restic::Tags later = TagsOf(backup);
  later["method"] = "of-a-later-version";
  EXPECT_THAT(ReadSnapshots({{.id = "rows1", .tags = TagsOf(backup)},
                             {.id = "by-hand"},
                             {.id = "later", .tags = later}}),
              ElementsAre(backup));
}

TEST_F(ShopTest, APartialBackupIsReadWithoutTheTagThatThePreviousReleaseNeeds) {
  model::VolumeBackup backup = Saved("rows", kDay);
  backup.parts = 2;
  restic::Tags tags = TagsOf(backup);
  tags.erase("parts");
  tags["partial"] = "2";
  EXPECT_THAT(ReadSnapshots({{.id = "rows1", .tags = tags}}), ElementsAre(backup));
}

TEST(BackupRetention, EachPeriodKeepsItsNewestAndGapsDoNotCount) {
  EXPECT_THAT(model::Retained({0, kHour, 40 * kDay, 41 * kDay, 41 * kDay + 1, 50 * kDay},
                              {.daily = 2, .monthly = 2}),
              ElementsAre(kHour, 41 * kDay + 1, 50 * kDay));
}

TEST_F(ShopTest, APartialBackupStaysUntilALaterOneAndDisplacesNoCompleteOne) {
  Deploy(With("{target: t, keep: 1}"));
  Catalog all = {Saved("rows", kDay), Saved("rows", 2 * kDay)};
  all[1].parts = 2;
  EXPECT_THAT(CompleteIn(all), ElementsAre(all[0]));
  EXPECT_THAT(Expired(all, Coverage(), 2 * kDay), IsEmpty());
  all.push_back(Saved("rows", 3 * kDay));
  all[2].parts = 2;
  EXPECT_THAT(Expired(all, Coverage(), 3 * kDay), ElementsAre("rows2"));
}

TEST_F(ShopTest, AVolumeWithoutARuleKeepsItsBackupsWhole) {
  Deploy(With("{target: t, keep: 1, volumes: {logs: false}}"));
  const Catalog all = {Saved("logs", kDay), Saved("rows", kDay), Saved("logs", 2 * kDay),
                       Saved("rows", 3 * kDay), Saved("rows", 4 * kDay)};
  EXPECT_THAT(Expired(all, Coverage(), 4 * kDay), ElementsAre("rows3"));
}

TEST_F(ShopTest, TheLastBackupBeforeAnEmptyStartStaysForThirtyDays) {
  Deploy(With("{target: t, keep: 1}"));
  Catalog all = {Saved("rows", kDay), Saved("rows", 3 * kDay)};
  all[1].record.generation = 2 * kDay;
  EXPECT_THAT(Expired(all, Coverage(), 31 * kDay), IsEmpty());
  EXPECT_THAT(Expired(all, Coverage(), 32 * kDay), ElementsAre("rows1"));
}

}  // namespace

}  // namespace keelson::backup
