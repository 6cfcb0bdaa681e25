// WrittenData also ends a test if a write is lost, or if a container finds the wrong data.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/match.h"
#include "cluster/control/mirrors.h"
#include "cluster/control/volumes.h"
#include "cluster/mirror/contents.h"
#include "tests/hosts/fake_trees.h"
#include "tests/hosts/seed_clients.h"
#include "tests/trash/data_cluster.h"

namespace keelson::sim {
namespace {

using control::Disposal;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using Cause = model::DeletedVolume::Cause;

class TrashTest : public ::testing::Test {
 protected:
  static constexpr char kRows[] = "shop_rows";
  static constexpr int64_t kMiB = 1 << 20;

  ~TrashTest() override {
    sim_.loop->End();
    for (const auto& host : sim_.hosts) host->KillAgent();
    Pass(1);
  }

  void Pass(int seconds) {
    sim_.cluster.world().RunUntil(sim_.cluster.world().now() + std::chrono::seconds(seconds));
  }
  template <typename T>
  std::string Try(client::Future<T> future) {
    return sim_.Await(std::move(future)).status().ToString();
  }
  template <typename T>
  void Do(client::Future<T> future) {
    EXPECT_EQ(Try(std::move(future)), "OK");
    Pass(3);
  }
  // Returns the last write.
  int64_t RunAndRemove(int64_t copies = 1) {
    Do(sim_.Up(copies));
    first_host_ = &Holder();
    Do(sim_.Down(Disposal::kTrash));
    return Newest();
  }
  auto Undelete(const std::string& word) { return control::UndeleteVolume(sim_.admin(), word, {}); }
  bool StartsWith(int64_t write, int64_t copies = 1) {
    const int64_t before = Newest();
    Do(sim_.Up(copies));
    return write > 0 && Newest() > before && sim_.data().Contains(kRows, write);
  }
  // The host loses its power before its next change of a path with this part.
  void CutPowerAt(SimHost& host, const std::string& part) {
    host.before_change.emplace_back([&host, part, armed = true](const std::string& path) mutable {
      if (absl::StrContains(path, part) && std::exchange(armed, false)) host.LosePower();
    });
  }

  std::vector<control::TrashedCopy> Entries() {
    return sim_.Await(control::FindInTrash(sim_.admin(), kRows, {}))
        .value_or(std::vector<control::TrashedCopy>());
  }
  std::vector<Cause> Causes() {
    std::vector<Cause> causes;
    for (const control::TrashedCopy& entry : Entries()) causes.push_back(entry.cause);
    return causes;
  }
  int64_t Newest() { return sim_.data().NewestOf(kRows); }
  SimHost& Holder() { return sim_.Host(sim_.rules.truth().resources().volumes().at(kRows).host); }
  std::string OtherHost() { return Holder().name() == "h1" ? "h2" : "h1"; }

  DataCluster sim_{SeedClients(), {.retention = absl::Seconds(150), .grace = absl::Seconds(40)}};
  SimHost* first_host_ = nullptr;
};

TEST_F(TrashTest, AnUndeletedVolumeHasEveryWrite) {
  const int64_t last = RunAndRemove();
  Do(Undelete(kRows));
  EXPECT_TRUE(StartsWith(last));
  EXPECT_THAT(Causes(), IsEmpty());
}

TEST_F(TrashTest, AMirroredVolumeOutlivesItsMirrorAndGetsANewOne) {
  const int64_t last = RunAndRemove(2);
  Pass(45);
  EXPECT_THAT(sim_.rules.truth().records().Of<model::Mirror>(), IsEmpty());
  Do(Undelete(kRows));
  EXPECT_TRUE(StartsWith(last, 2));
  EXPECT_TRUE(sim_.rules.truth().resources().volumes().at(kRows).mirror);
}

TEST_F(TrashTest, OnlyAnIdReplacesAVolumeThatHasStartedEmptyMeanwhile) {
  const int64_t last = RunAndRemove();
  const std::string id = Entries().at(0).id();
  EXPECT_FALSE(StartsWith(last));
  EXPECT_THAT(Try(Undelete(kRows)), HasSubstr("kvctl volume undelete " + id));
  EXPECT_THAT(Try(Undelete(id)), HasSubstr("run `kvctl down` first"));
  Do(sim_.Down({}));
  Do(Undelete(id));
  EXPECT_THAT(Try(Undelete(id)), HasSubstr("the trash has no"));
  EXPECT_TRUE(StartsWith(last));
  EXPECT_THAT(Causes(), ElementsAre(Cause::kRemoved));
}

TEST_F(TrashTest, ANameDoesNotSelectOlderDataWhileTheHostOfTheNewestIsAway) {
  Do(sim_.Up(1));
  Do(sim_.Move(kRows, OtherHost()));
  const int64_t last = RunAndRemove();
  first_host_->KillAgent();
  EXPECT_THAT(Try(Undelete(kRows)), HasSubstr("bring that host back"));
  first_host_->StartAgent();
  Pass(3);
  Do(Undelete(kRows));
  EXPECT_TRUE(StartsWith(last));
}

TEST_F(TrashTest, ANameDoesNotSelectTheOldCopyOfAMoveAfterAPurge) {
  Do(sim_.Up(1));
  Do(sim_.Move(kRows, OtherHost()));
  Do(sim_.Down(Disposal::kPurge));
  EXPECT_THAT(Causes(), ElementsAre(Cause::kMoved));
  EXPECT_THAT(Try(Undelete(kRows)), HasSubstr("may lack later writes"));
}

TEST_F(TrashTest, ARestoreCanBeTakenBack) {
  Do(sim_.Up(1));
  Do(sim_.BackUp());
  const int64_t later = Newest();
  Do(sim_.Restore({}));
  EXPECT_FALSE(sim_.data().Contains(kRows, later));
  ASSERT_THAT(Causes(), ElementsAre(Cause::kRestored));
  Do(sim_.Down({}));
  Do(Undelete(Entries().at(0).id()));
  EXPECT_TRUE(StartsWith(later));
}

TEST_F(TrashTest, ARestoreDoesNotUseFilesThatWereFetchedBeforeAPowerLoss) {
  Do(sim_.Up(1));
  Do(sim_.BackUp());
  const int64_t later = Newest();
  SimHost& host = Holder();
  CutPowerAt(host, "moves.json");
  agent::Detach(sim_.Restore({}));
  for (int second = 0; second < 30 && host.has_power(); ++second) Pass(1);
  host.Boot();
  Pass(30);
  EXPECT_TRUE(StartsWith(later));
}

TEST_F(TrashTest, AMirroredVolumeIsRestoredOnItsOwnHost) {
  Do(sim_.Up(2));
  Do(sim_.BackUp());
  const int64_t later = Newest();
  Do(sim_.Restore(Holder().name()));
  Do(sim_.Up(2));
  EXPECT_FALSE(sim_.data().Contains(kRows, later));
  EXPECT_THAT(Causes(), ElementsAre(Cause::kRestored, Cause::kConverted));
}

TEST_F(TrashTest, TheVolumesOfADiscardedImageGoToTheTrash) {
  Do(sim_.Up(2));
  Do(sim_.Down({}));
  const std::string name = control::MirrorNamedBy(sim_.rules.truth(), kRows).value();
  SimHost& first = Holder();
  SimHost& second = sim_.Host(*FindMirror(sim_.rules.truth(), name)->copy);
  // The model of DRBD mounts no files.
  const std::string kept = "/var/lib/kvagent/kept/" + name;
  agent::Disk& disk = *first.DiskOf(kept);
  ASSERT_TRUE(mirror::AddContent(disk, kept, kRows, {}).ok());
  ASSERT_TRUE(
      disk.Write(mirror::DataPath(kept, kRows) + "/rows", std::to_string(Newest()), {}).ok());
  second.LosePower();
  Pass(15);
  first.LosePower();
  second.Boot();
  Pass(30);
  Do(control::UseMirrorCopy(sim_.admin(), name, second.name(), control::LostWrites::kAccept));
  EXPECT_THAT(Try(control::DiscardMirrorCopy(sim_.admin(), name, first.name())),
              HasSubstr("--purge"));
  first.Boot();
  Pass(15);
  Do(control::DiscardMirrorCopy(sim_.admin(), name, first.name()));
  EXPECT_THAT(Causes(), ElementsAre(Cause::kOutdated));
}

TEST_F(TrashTest, AMirrorIsNotRemovedWhileAConversionFillsIt) {
  Do(sim_.Up(1));
  agent::Detach(sim_.Up(2));
  const model::ClusterView& view = sim_.rules.truth();
  sim_.cluster.world().RunUntil(sim_.cluster.world().now() + std::chrono::seconds(60),
                                [&] { return FindMoveOf(view, kRows).has_value(); });
  ASSERT_TRUE(FindMoveOf(view, kRows));
  const std::string name = view.records().Of<model::Mirror>().begin()->first.name;
  EXPECT_THAT(Try(control::DiscardMirrorCopy(sim_.admin(), name, {}, Disposal::kPurge)),
              HasSubstr("holds the volume"));
  Pass(30);
}

TEST_F(TrashTest, BothConversionsLeaveTheFormerDataInTheTrash) {
  for (const int64_t copies : {1, 2, 1}) Do(sim_.Up(copies));
  EXPECT_THAT(Causes(), ElementsAre(Cause::kConverted, Cause::kConverted));
}

TEST_F(TrashTest, AnEntryEndsWithItsTimeAlsoAfterAReboot) {
  RunAndRemove();
  first_host_->LosePower();
  first_host_->Boot();
  Pass(135);
  EXPECT_THAT(Causes(), ElementsAre(Cause::kRemoved));
  Pass(20);
  EXPECT_THAT(first_host_->disk().List("/var/lib/docker/keelson-trash"), IsEmpty());
}

TEST_F(TrashTest, ADiskThatIsShortOfSpaceKeepsAnEntryOnlyForTheGracePeriod) {
  RunAndRemove();
  first_host_->SetFreeBytes(2000 * kMiB);
  Pass(20);
  EXPECT_THAT(Causes(), ElementsAre(Cause::kRemoved));
  Pass(25);
  EXPECT_THAT(Causes(), IsEmpty());
}

TEST_F(TrashTest, OnATerminalAFullDiskRemovesAVolumeOnlyWithPurge) {
  Do(sim_.Up(1));
  SimHost& host = Holder();
  host.SetFreeBytes(100 * kMiB);
  EXPECT_THAT(Try(sim_.Down(Disposal::kTrashOrRefuse)), HasSubstr("--purge"));
  EXPECT_EQ(WrittenData::ContentOf(host, kRows), Newest());
  Do(sim_.Down(Disposal::kPurge));
  EXPECT_THAT(host.engine().volumes(), IsEmpty());
}

TEST_F(TrashTest, AScriptStillRemovesAVolumeFromAFullDisk) {
  Do(sim_.Up(1));
  SimHost& host = Holder();
  host.SetFreeBytes(100 * kMiB);
  Do(sim_.Down(Disposal::kTrash));
  EXPECT_THAT(host.engine().volumes(), IsEmpty());
}

TEST_F(TrashTest, AMirroredVolumeThatDoesNotFitIntoTheTrashStaysUsable) {
  Do(sim_.Up(2));
  Holder().SetFreeBytes(900 * kMiB);
  EXPECT_THAT(Try(sim_.Down(Disposal::kTrashOrRefuse)), HasSubstr("--purge"));
  Pass(15);
  EXPECT_TRUE(StartsWith(Newest(), 2));
}

TEST_F(TrashTest, TheTrashMakesRoomForARestore) {
  Do(sim_.Up(1));
  Do(sim_.BackUp());
  Do(sim_.Restore(Holder().name()));
  Do(sim_.Restore(Holder().name()));
  const std::string oldest = Entries().at(0).id();
  Holder().SetFreeBytes(800 * kMiB);
  Do(sim_.Restore(Holder().name()));
  EXPECT_NE(Entries().at(0).id(), oldest);
}

TEST_F(TrashTest, AShortageThatTheTrashCannotMakeUpForErasesNothing) {
  RunAndRemove();
  const absl::Status shortage = ShortageError({"/var", 9000 * kMiB}, "");
  first_host_->PostToAgent(
      [&] { agent::Detach(first_host_->agent()->volumes().trash()->MakeRoomFor(shortage)); });
  Pass(2);
  EXPECT_THAT(Causes(), ElementsAre(Cause::kRemoved));
}

TEST_F(TrashTest, AnInterruptedRemovalCanBeRepeatedAfterItsEmptyMirrorHasClosed) {
  Do(sim_.Up(2));
  SimHost& host = Holder();
  // The first change of this path comes before the rename, and the second one after it.
  host.before_change.emplace_back([&host, seen = 0](const std::string& path) mutable {
    if (path.ends_with("/.removed-shop_rows") && ++seen == 2) host.LosePower();
  });
  EXPECT_NE(Try(sim_.Down(Disposal::kTrash)), "OK");
  host.Boot();
  Pass(60);
  Do(sim_.Down(Disposal::kTrash));
  Do(Undelete(kRows));
  EXPECT_TRUE(StartsWith(Newest()));
}

TEST_F(TrashTest, TheNextAgentFinishesAnUndeletion) {
  const int64_t last = RunAndRemove();
  CutPowerAt(*first_host_, "/keelson-trash/");
  EXPECT_NE(Try(Undelete(kRows)), "OK");
  first_host_->Boot();
  Pass(5);
  EXPECT_TRUE(StartsWith(last));
}

}  // namespace
}  // namespace keelson::sim
