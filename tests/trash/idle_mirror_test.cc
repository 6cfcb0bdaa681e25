// The record of a mirrored volume without users, when the mirror moves or the store goes back.
#include "cluster/control/volumes/mirrors.h"
#include "cluster/control/volumes/volumes.h"
#include "tests/hosts/old_backup.h"
#include "tests/trash/trash_fixture.h"

namespace keelson::sim {
namespace {

TEST_F(TrashTest, ARemovalThatAMoveOfTheMirrorOvertakesFailsAndCanBeRepeated) {
  Do(sim_.Up(2));
  Do(sim_.Down({}));
  const int64_t last = Newest();
  const auto copy = sim_.Await(control::FindVolume(sim_.admin(), kRows, std::nullopt));
  const std::string name = *copy->record->mirror;
  const auto mirror = [&] { return FindMirror(sim_.rules.truth(), name); };
  SimHost& primary = Holder();
  ASSERT_EQ(Try(control::MoveMirror(sim_.context, name, *mirror()->copy)), "OK");
  sim_.cluster.world().RunUntil(sim_.cluster.world().now() + std::chrono::seconds(30),
                                [&] { return mirror()->handing_over.has_value(); });
  primary.Cut();
  auto removal = control::RemoveVolumeCopies(sim_.admin(), {*copy}, control::Disposal::kTrash);
  Pass(2);
  primary.Restore();
  EXPECT_THAT(Try(std::move(removal)), ::testing::HasSubstr("`kvctl volume rm shop_rows`"));
  Pass(10);
  Do(control::RemoveVolumes(sim_.admin(), {kRows}, std::nullopt, control::Disposal::kTrash));
  Do(Undelete(kRows));
  EXPECT_TRUE(StartsWith(last, 2));
}

TEST_F(TrashTest, TheNewHostOfAMirrorRemembersItsVolumesIfTheStoreForgetsThem) {
  Do(sim_.Up(2));
  Do(sim_.Down({}));
  const auto& records = sim_.rules.truth().resources().volumes();
  const std::string name = *records.at(kRows).mirror;
  const std::string target = *FindMirror(sim_.rules.truth(), name)->copy;
  Do(control::MoveMirror(sim_.context, name, target));
  Pass(20);
  Do(sim_.user.kv().DeleteAsync(client::KeyRange::Key(model::VolumeKey(kRows))));
  ASSERT_TRUE(records.contains(kRows));
  EXPECT_EQ(records.at(kRows).host, target);
}

TEST_F(TrashTest, AnUndeletionEndsAlthoughARestoredStoreHasForgottenTheRemoval) {
  OldBackup backup(sim_.cluster, sim_.rules, sim_.hosts);
  Do(sim_.Up(2));
  Do(sim_.Down({}));
  const int64_t last = Newest();
  SimHost& host = Holder();
  backup.KeepNow();
  Do(sim_.Down(control::Disposal::kTrash));
  const std::string id = Entries().at(0).id();
  backup.Restore();
  EXPECT_EQ(Try(sim_.admin().trash->Undelete({.name = host.name()}, id)), "OK");
  Pass(30);
  EXPECT_TRUE(StartsWith(last, 2));
}

}  // namespace
}  // namespace keelson::sim
