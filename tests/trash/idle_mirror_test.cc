// The record of a mirrored volume without users, when the mirror moves or the store goes back.
#include "cluster/control/volumes/mirrors.h"
#include "cluster/control/volumes/volumes.h"
#include "tests/hosts/old_backup.h"
#include "tests/trash/trash_fixture.h"

namespace keelson::sim {
namespace {

class MirrorRemovalTest : public TrashTest {
 protected:
  MirrorRemovalTest() {
    Do(sim_.Up(2));
    Do(sim_.Down({}));
    MoveOffSchedulerLeader();
    copy_ = sim_.Await(control::FindVolume(sim_.admin(), kRows, std::nullopt)).value();
    context_.on_progress = [this](const control::Progress& progress) {
      const auto* const removal = std::get_if<control::VolumeRemoval>(&progress);
      if (removal != nullptr && removal->status.ok()) ++reported_as_removed_;
    };
  }
  // A move could not overtake anything if the host that is cut off had to schedule it.
  void MoveOffSchedulerLeader() {
    if (!Holder().agent()->is_scheduler_leader()) return;
    const std::string name = *sim_.rules.truth().resources().volumes().at(kRows).mirror;
    Do(control::MoveMirror(sim_.context, name, *FindMirror(sim_.rules.truth(), name)->copy));
    Pass(20);
    EXPECT_FALSE(Holder().agent()->is_scheduler_leader());
  }
  std::string RemoveDuringMove(control::Disposal disposal) {
    const std::string name = *copy_.record->mirror;
    const auto mirror = [&] { return FindMirror(sim_.rules.truth(), name); };
    SimHost& primary = Holder();
    EXPECT_EQ(Try(control::MoveMirror(sim_.context, name, *mirror()->copy)), "OK");
    sim_.cluster.world().RunUntil(sim_.cluster.world().now() + std::chrono::seconds(30),
                                  [&] { return mirror()->handing_over.has_value(); });
    primary.Cut();
    auto removal = control::RemoveVolumeCopies(context_, {copy_}, disposal);
    Pass(2);
    primary.Restore();
    return Try(std::move(removal));
  }

  control::VolumeCopy copy_;
  control::Context context_ = sim_.admin();
  int reported_as_removed_ = 0;
};

TEST_F(MirrorRemovalTest, AnOvertakenPurgeAdvisesAnotherPurge) {
  EXPECT_THAT(RemoveDuringMove(control::Disposal::kPurge),
              ::testing::HasSubstr("`kvctl volume rm --purge shop_rows`"));
}

TEST_F(MirrorRemovalTest, ItsOutcomeIsUnknownIfNoQuorumCanConfirmIt) {
  auto removal = control::RemoveVolumeCopies(context_, {copy_}, control::Disposal::kTrash);
  const auto has_reported = [this] {
    const auto newest = NewestVolume(sim_.rules.truth(), kRows);
    return !newest || newest->removed;
  };
  sim_.cluster.world().RunUntil(sim_.cluster.world().now() + std::chrono::seconds(30),
                                has_reported);
  const SimMember* const leader = sim_.cluster.Leader();
  for (auto& member : sim_.cluster.members()) {
    if (member.get() != leader) member->Crash();
  }
  const absl::Status status = sim_.Await(std::move(removal)).status();
  EXPECT_EQ(client::OutcomeOf(status), client::Outcome::kUnknown) << status;
  EXPECT_EQ(reported_as_removed_, 0);
}

TEST_F(MirrorRemovalTest, ARemovalThatAMoveOfTheMirrorOvertakesFailsAndCanBeRepeated) {
  const int64_t last = Newest();
  EXPECT_THAT(RemoveDuringMove(control::Disposal::kTrash),
              ::testing::HasSubstr("`kvctl volume rm shop_rows`"));
  EXPECT_EQ(reported_as_removed_, 0);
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
