// The record of a volume that no container uses, while its mirror moves to another host.
#include "cluster/control/volumes/mirrors.h"
#include "cluster/control/volumes/volumes.h"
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
  EXPECT_THAT(Try(std::move(removal)), ::testing::HasSubstr("during its removal"));
  Pass(10);
  Do(sim_.Down(control::Disposal::kTrash));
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

}  // namespace
}  // namespace keelson::sim
