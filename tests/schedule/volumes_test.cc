// Containers run where the valid copy of their data is.
#include "cluster/model/inventory.h"
#include "cluster/model/mirror.h"
#include "tests/schedule/data_fixture.h"

namespace keelson {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

using VolumesTest = testing::DataFixture;

constexpr char kRows[] = R"({"type":"volume","source":"rows","target":"/d"})";
constexpr char kNfs[] = R"({"rows":{"driver_opts":{"type":"nfs"}}})";

TEST_F(VolumesTest, TheVolumeOfAnImageKeepsItsServiceOnItsHostWithOneWriter) {
  cluster_.image_volumes = {{"db:1", "/rows"}, {"db:2", "/rows"}};
  Up(Service("db", "", "", "db:1"));
  const std::string home = HostOf("db");
  cluster_.Up("shop", "{" + Service("db", "", "", "db:2") + "}");
  cluster_.Step();
  EXPECT_THAT(cluster_.HostsOf("db"), IsEmpty()) << "the old container stops first";
  cluster_.Settle();
  Restart("db");
  Lose(home);
  EXPECT_EQ(HostOf("db"), home);
  EXPECT_THAT(Waiting(), HasSubstr("shop_db_1_rows, which is on " + home));
}

TEST_F(VolumesTest, EachReplicaKeepsItsOwnAnonymousVolume) {
  Up(Service("db", R"({"type":"volume","target":"/d"})", R"(,"deploy":{"replicas":3})"));
  const auto hosts_by_slot = [this] {
    std::map<int64_t, std::string> hosts;
    for (const auto& [id, task] : cluster_.view().tasks()) hosts[task.slot()->number] = id.host;
    return hosts;
  };
  const auto before = hosts_by_slot();
  Restart("db");
  EXPECT_EQ(hosts_by_slot(), before);
  EXPECT_THAT(cluster_.HostsOf("db"), ElementsAre("h1", "h2", "h3"));
}

TEST_F(VolumesTest, AnEphemeralVolumeStaysWhileItCanAndThenFailsOver) {
  Up(Service("cache", R"({"type":"volume","target":"/d"})", R"(,"x-ephemeral":true)"));
  const std::string home = HostOf("cache");
  Restart("cache");
  EXPECT_EQ(HostOf("cache"), home);
  Lose(home);
  EXPECT_THAT(HostOf("cache"), ::testing::AllOf(::testing::Ne(home), ::testing::StartsWith("h")));
}

TEST_F(VolumesTest, AnEphemeralServiceDoesNotGiveUpANamedVolume) {
  Up(Service("cache", kRows, R"(,"x-ephemeral":true)"));
  const std::string home = HostOf("cache");
  Lose(home);
  EXPECT_EQ(HostOf("cache"), home);
}

TEST_F(VolumesTest, TheRemovalOfItsHostDoesNotStartADatabaseEmpty) {
  Up(Service("db", kRows));
  cluster_.RemoveHost(HostOf("db"));
  cluster_.Settle();
  EXPECT_THAT(cluster_.HostsOf("db"), IsEmpty());
  EXPECT_THAT(Waiting(), HasSubstr("has left the cluster"));
  AskForNew("rows");
  EXPECT_EQ(cluster_.StatusOf("shop").step, Step::kReady);
}

TEST_F(VolumesTest, ARolloutFailsIfTheDataIsMissing) {
  Up(Service("db", kRows));
  cluster_.ChangeHost(HostOf("db"), [](model::HostInfo& host) { host.volumes.clear(); });
  Restart("db");
  EXPECT_EQ(cluster_.StatusOf("shop").step, Step::kRolling) << "the host may still report it";
  cluster_.Pass(15000);
  cluster_.Settle();
  EXPECT_EQ(cluster_.StatusOf("shop").step, Step::kFailed);
  EXPECT_THAT(cluster_.StatusOf("shop").message, HasSubstr("--new-volume rows"));
}

TEST_F(VolumesTest, ARequestForANewVolumeIsGrantedOnce) {
  Up(Service("db", kRows));
  Lose(HostOf("db"));
  AskForNew("rows");
  const std::string second = HostOf("db");
  Lose(second);
  Restart("db");
  EXPECT_EQ(HostOf("db"), second);
  AskForNew("rows");
  EXPECT_NE(HostOf("db"), second);
}

TEST_F(VolumesTest, ARequestThatWasNotNeededEndsWithItsRollout) {
  Up(Service("db", kRows));
  const std::string home = HostOf("db");
  AskForNew("rows");
  Lose(home);
  Restart("db");
  EXPECT_EQ(HostOf("db"), home);
}

TEST_F(VolumesTest, AnAbandonedCopyNeverComesBack) {
  Up(Service("db", kRows));
  const std::string old = HostOf("db");
  Lose(old);
  AskForNew("rows");
  const std::string home = HostOf("db");
  cluster_.Return(old);
  cluster_.Down("shop");
  cluster_.Settle();
  Up(Service("db", kRows));
  EXPECT_EQ(HostOf("db"), home);
  for (const model::VolumeCopy& copy : VolumesIn(cluster_.view())) {
    EXPECT_EQ(copy.state == model::VolumeCopy::State::kOutdated, copy.host == old);
  }
}

TEST_F(VolumesTest, AfterARestoreOfTheStoreTheNewestGenerationWins) {
  Up(Service("db", kRows, ""));
  const std::string old = HostOf("db");
  const std::string newer = old == "h3" ? "h2" : "h3";
  cluster_.ChangeHost(newer, [&](model::HostInfo& host) {
    host.volumes = {"rows"};
    model::Volume& volume = host.volume_records["rows"] =
        cluster_.view().resources().volumes().at("rows");
    volume.host = newer;
    ++volume.generation;
  });
  Lose(newer);
  EXPECT_THAT(cluster_.HostsOf("db"), IsEmpty()) << "nothing runs on the older copy";
  cluster_.Return(newer);
  cluster_.Settle();
  EXPECT_EQ(HostOf("db"), newer);
}

TEST_F(VolumesTest, OfTwoUnknownCopiesNoneIsGuessed) {
  cluster_.Host("h1", {"rows"});
  cluster_.Host("h3", {"rows"});
  Up(Service("db", kRows));
  EXPECT_THAT(Waiting(), HasSubstr("h1, h3 each have a volume rows"));
  Up(Service("db", kRows, On("h3")));
  EXPECT_EQ(HostOf("db"), "h3");
}

TEST_F(VolumesTest, TheRecordOfARemovedVolumeGoes) {
  Up(Service("db", kRows));
  const std::string home = HostOf("db");
  cluster_.Down("shop");
  cluster_.ChangeHost(home, [](model::HostInfo& host) {
    host.volumes.clear();
    host.volume_records["rows"].removed = 5;
  });
  cluster_.Settle();
  EXPECT_THAT(cluster_.view().resources().volumes(), IsEmpty());
  Up(Service("db", kRows, On(home == "h3" ? "h2" : "h3")));
  EXPECT_EQ(cluster_.StatusOf("shop").step, Step::kReady);
}

TEST_F(VolumesTest, TheRecordOfARemovedVolumeStaysWhileAMirrorMayHoldAnOutdatedCopy) {
  Up(Service("db", kRows));
  const std::string home = HostOf("db");
  const std::string key = model::KeyFor<model::Mirror>({"shop-1"});
  cluster_.Put(key, ToJson(model::Mirror{.app = model::AppId("shop"), .primary = "h2"}));
  cluster_.Down("shop");
  cluster_.ChangeHost(home, [](model::HostInfo& host) {
    host.volumes.clear();
    host.volume_records["rows"].removed = 5;
  });
  cluster_.Settle();
  EXPECT_TRUE(cluster_.view().resources().volumes().contains("rows"));
  cluster_.Delete(key);
  cluster_.Settle();
  EXPECT_THAT(cluster_.view().resources().volumes(), IsEmpty());
}

TEST_F(VolumesTest, AnOldReportDoesNotBringARemovedVolumeBack) {
  Up(Service("db", kRows, On("h1")));
  model::Volume old = cluster_.view().resources().volumes().at("rows");
  old.host = "h2";
  --old.generation;
  cluster_.ChangeHost("h2", [&old](model::HostInfo& host) { host.volume_records["rows"] = old; });
  cluster_.Down("shop");
  cluster_.ChangeHost("h1", [](model::HostInfo& host) {
    host.volumes.clear();
    host.volume_records["rows"].removed = 5;
  });
  cluster_.Settle();
  cluster_.ChangeHost("h1", [](model::HostInfo& host) { host.volume_records.clear(); });
  cluster_.Settle();
  EXPECT_TRUE(cluster_.view().resources().volumes().at("rows").removed.has_value());
}

TEST_F(VolumesTest, DataThatAUserHasMovedByHandIsUsed) {
  Up(Service("db", kRows, On("h1")));
  cluster_.Down("shop");
  cluster_.Host("h3", {"rows"});
  cluster_.ChangeHost("h1", [](model::HostInfo& host) {
    host.volumes.clear();
    host.volume_records["rows"].removed = 5;
  });
  cluster_.Settle();
  Up(Service("db", kRows));
  EXPECT_EQ(HostOf("db"), "h3");
}

TEST_F(VolumesTest, AContainerThatMayStillGetAVolumeDoesNotStartBesideItsSuccessor) {
  for (const char* image : {"db:1", "db:2"}) {
    cluster_.Up("shop", "{" + Service("db", "", "", image) + "}");
    cluster_.Step();
  }
  EXPECT_THAT(cluster_.ImagesOf("db"), ElementsAre("db:2"));
}

TEST_F(VolumesTest, AnUnreadableRecordIsNeitherOverwrittenNorIgnored) {
  cluster_.PutUnreadable(model::VolumeKey("rows"), "[]");
  Up(Service("db", kRows));
  EXPECT_THAT(Waiting(), HasSubstr("cannot read the record /keelson/places/_/volumes/rows"));
}

TEST_F(VolumesTest, AnExternalVolumeIsLookedFor) {
  Up(Service("db", kRows), R"({"rows":{"external":true}})");
  EXPECT_THAT(Waiting(), HasSubstr("no host has the external volume rows"));
  cluster_.ChangeHost("h3", [](model::HostInfo& host) { host.other_volumes = {{"rows"}}; });
  cluster_.Settle();
  EXPECT_EQ(HostOf("db"), "h3");
}

TEST_F(VolumesTest, ARenamedServiceIsPlacedAfterItsFormerAllocationIsGone) {
  Up(Service("db", kRows));
  cluster_.Up("shop", "{" + Service("postgres", kRows) + "}");
  cluster_.Step();
  EXPECT_THAT(Waiting(), HasSubstr("the removed service db"));
  cluster_.Settle();
  EXPECT_EQ(cluster_.HostsOf("postgres").size(), 1u);
}

TEST_F(VolumesTest, SharedStorageTiesNoReplica) {
  Up(Service("web", kRows, R"(,"deploy":{"replicas":3})"), kNfs);
  EXPECT_THAT(cluster_.HostsOf("web"), ElementsAre("h1", "h2", "h3"));
}

TEST_F(VolumesTest, TheOnlyWriterOfSharedStorageFailsOverOnlyIfItIsExclusive) {
  Up(Service("db", kRows, On("h1")) + "," +
         Service("one", kRows, On("h1") + R"(,"x-exclusive":true)"),
     kNfs);
  Up(Service("db", kRows) + "," + Service("one", kRows, R"(,"x-exclusive":true)"), kNfs);
  Lose("h1");
  EXPECT_EQ(HostOf("db"), "h1");
  EXPECT_THAT(Waiting(), HasSubstr("may still write to rows"));
  EXPECT_THAT(HostOf("one"), ::testing::AnyOf("h2", "h3"));
}

TEST_F(VolumesTest, TheDataOfAnApplicationStaysOnOneHost) {
  Up(Service("db", kRows) + "," +
     Service("cache", R"({"type":"volume","source":"keys","target":"/d"})", "", "b") + "," +
     Service("web", R"({"type":"data","source":"media","target":"/d"})", "", "c"));
  EXPECT_EQ(HostOf("db"), HostOf("cache"));
  EXPECT_EQ(HostOf("db"), HostOf("web"));
}

TEST_F(VolumesTest, ADependencyThatWaitsForItsDataDoesNotHoldBackAReplacement) {
  const std::string depends = R"(,"depends_on":{"db":{}})";
  Up(Service("db", kRows, On("h1")) + "," + Service("front", "", depends + On("h1")));
  Up(Service("db", kRows) + "," + Service("front", "", depends));
  Lose("h1");
  EXPECT_THAT(HostOf("front"), ::testing::AnyOf("h2", "h3"));
}

}  // namespace
}  // namespace keelson
