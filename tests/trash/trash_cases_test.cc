// The trash with expiry, full disks, lost hosts and repeated commands.
#include "cluster/control/apps/removal.h"
#include "cluster/control/volumes/mirrors.h"
#include "cluster/model/inventory.h"
#include "tests/trash/trash_fixture.h"

namespace keelson::sim {
namespace {

using control::Disposal;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

TEST_F(TrashTest, AnUndeletedVolumeHasEveryWrite) {
  const int64_t last = RunAndRemove();
  Do(Undelete(kRows));
  EXPECT_TRUE(StartsWith(last));
  EXPECT_THAT(Causes(), IsEmpty());
}

TEST_F(TrashTest, AnAgentKeepsDataInUseThatItsEngineDoesNotGuard) {
  control::DeployRequest request = sim_.Request("shop");
  request.package.copies = 1;
  request.package.application.services.erase("db");
  model::ServiceSpec queue = *request.package.application.services.at("queue");
  queue.mounts = {{.type = model::MountType::kBind, .source = "/srv/rows", .target = "/rows"}};
  request.package.application.services["queue"] = queue;
  Do(control::Deploy(sim_.context, request));
  const auto tasks = sim_.rules.truth().TasksOf(model::AppId("shop"));
  ASSERT_EQ(tasks.size(), 1U);
  const api::HostAddress host{.name = tasks[0]->first.host};
  EXPECT_THAT(Try(sim_.admin().trash->Remove(host, "shop/queue/1:/srv/rows", Disposal::kPurge)),
              HasSubstr("ALREADY_EXISTS: shop/queue/1 uses"));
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
  EXPECT_THAT(Try(Undelete(id)), HasSubstr("run `kvctl down -p shop` first"));
  Do(sim_.Down({}));
  Do(Undelete(id));
  EXPECT_THAT(Try(Undelete(id)), HasSubstr("the trash has no"));
  EXPECT_TRUE(StartsWith(last));
  EXPECT_THAT(Causes(), ElementsAre(Cause::kRemoved));
}

TEST_F(TrashTest, ADeploymentNamesItsDataInTheTrashAfterAnotherApplicationHasTakenTheName) {
  RunAndRemove();
  const std::string id = Entries().at(0).id();
  control::DeployRequest own = sim_.Request("shop");
  own.package.copies = 1;
  own.package.application.services.erase("queue");
  control::DeployRequest other = own;
  other.package.application.name = model::AppId("blog");
  Do(control::Deploy(sim_.context, other));
  Pass(20);
  Do(control::RemoveApplication(sim_.admin(), model::AppId("blog"), control::VolumePolicy::kKeep));
  Do(control::WaitForRemoval(sim_.admin(), model::AppId("blog")));
  control::Context context = Noting();
  context.agents = sim_.context.agents;  // The fake agents of the admin have no images.
  Do(control::Deploy(context, own));
  EXPECT_THAT(notices_, ::testing::Contains(id));
}

TEST_F(TrashTest, AHostRemembersTheOwnerOfARemovedVolumeAfterTheSchedulerHasForgottenIt) {
  RunAndRemove();
  Pass(700);
  EXPECT_TRUE(
      sim_.rules.truth().hosts().at(first_host_->name()).info->volume_records.contains(kRows));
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

TEST_F(TrashTest, AVolumeMovesOffAFullDisk) {
  Do(sim_.Up(1));
  const int64_t last = Newest();
  const std::string target = OtherHost();
  Holder().SetSpareSpace(true);
  Holder().SetDiskFull(true);
  Do(sim_.Move(kRows, target));
  EXPECT_EQ(Holder().name(), target);
  EXPECT_TRUE(sim_.data().Contains(kRows, last));
}

TEST_F(TrashTest, AMoveOffAFullDiskWithoutSpareSpaceStopsNothing) {
  Do(sim_.Up(1));
  Holder().SetDiskFull(true);
  Do(sim_.Move(kRows, OtherHost()));
  const auto& moves = sim_.rules.truth().records().Of<model::Move>();
  ASSERT_EQ(moves.size(), 1U);
  EXPECT_THAT(moves.begin()->second.error.value_or(""), HasSubstr("No space left"));
  EXPECT_FALSE(moves.begin()->second.stopped);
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

TEST_F(TrashTest, ACopyInAMirrorStaysOutdatedAfterAnInterruptedRemoval) {
  Do(sim_.Up(2));
  Do(sim_.BackUp());
  SimHost& former = Holder();
  const int64_t later = Newest();
  CutPowerAt(former, "/keelson-trash/shop_rows");
  agent::Detach(sim_.Restore(OtherHost()));
  for (int second = 0; second < 60 && former.has_power(); ++second) Pass(1);
  ASSERT_FALSE(former.has_power());
  former.Boot();
  Pass(30);
  Do(sim_.Down({}));
  Do(sim_.admin().trash->Remove({.name = Holder().name()}, kRows, Disposal::kTrash));
  EXPECT_FALSE(StartsWith(later, 2));
}

TEST_F(TrashTest, ACopyThatWasSetAsideIsListedAlthoughItsVolumeHadNoLabels) {
  sim_.Host("h1").CreateVolume(kRows);
  Pass(20);
  Do(sim_.Up(1));
  Do(sim_.Up(2));
  Do(sim_.BackUp());
  SimHost& former = Holder();
  CutPowerAt(former, "/keelson-trash/shop_rows");
  agent::Detach(sim_.Restore(OtherHost()));
  Pass(60);
  ASSERT_FALSE(former.has_power());
  former.Boot();
  Pass(30);
  EXPECT_THAT(VolumesIn(sim_.rules.truth()),
              ::testing::Contains(
                  ::testing::Field(&model::VolumeCopy::name, HasSubstr("shop_rows-former-"))));
}

TEST_F(TrashTest, AFailOverMovesAnOutdatedPlainCopyToTheTrash) {
  Do(sim_.Up(1));
  Do(sim_.BackUp());
  SimHost& former = Holder();
  former.LosePower();
  Pass(20);
  Do(sim_.Restore(OtherHost()));
  former.Boot();
  Pass(20);
  Do(sim_.Up(2));
  Pass(10);
  const int64_t last = Newest();
  SimHost& primary = Holder();
  primary.LosePower();
  Pass(40);
  primary.Boot();  // A search of the trash needs all hosts.
  Pass(5);
  ASSERT_EQ(Holder().name(), former.name());
  EXPECT_GT(Newest(), last);
  EXPECT_TRUE(sim_.data().Contains(kRows, last));
  EXPECT_THAT(Causes(), ::testing::Contains(Cause::kOutdated));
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

TEST_F(TrashTest, AScriptStillDiscardsTheKeptImageOfALostHost) {
  Do(sim_.Up(2));
  Do(sim_.Down({}));
  const std::string name = control::MirrorNamedBy(sim_.rules.truth(), kRows).value();
  SimHost& first = Holder();
  SimHost& second = sim_.Host(*FindMirror(sim_.rules.truth(), name)->copy);
  second.LosePower();
  Pass(15);
  first.LosePower();
  second.Boot();
  Pass(30);
  const control::Context context = Noting();
  Do(control::UseMirrorCopy(context, name, second.name(), control::LostWrites::kAccept));
  Do(control::DiscardMirrorCopy(context, name, first.name(), Disposal::kTrash));
  EXPECT_THAT(notices_, ElementsAre("that host is lost"));
  EXPECT_THAT(FindMirror(sim_.rules.truth(), name)->kept, IsEmpty());
}

}  // namespace
}  // namespace keelson::sim
