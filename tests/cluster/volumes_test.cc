// What an agent does with the data of its containers.
#include <filesystem>

#include "cluster/agent/volumes/moves.h"
#include "cluster/agent/volumes/volume_disk.h"
#include "gmock/gmock.h"
#include "tests/cluster/containers_fixture.h"

namespace keelson {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

class AgentVolumesTest : public testing::ContainersFixture {
 protected:
  static model::Allocation Mounting(const std::string& id, const std::string& mount) {
    return Web(id, R"({"image":"nginx","volumes":[)" + mount + "]}");
  }
  static model::Allocation Rows(const std::string& id, int64_t generation = 0,
                                int64_t replaces = 0) {
    model::Allocation allocation =
        Mounting(id, R"({"type":"volume","source":"rows","target":"/d"})");
    if (generation != 0) allocation.new_volumes["rows"] = {generation, replaces};
    return allocation;
  }
  static model::Allocation Books(const std::string& id) {
    return Mounting(
        id,
        R"({"type":"bind","source":"/srv/books","target":"/d","bind":{"create_host_path":true}})");
  }
  void Record(const std::string& host, int64_t generation) {
    const model::Volume volume{.host = host, .owner = Rows("a").slot, .generation = generation};
    volumes_.Put(model::VolumeKey("rows"), model::ToJson(volume));
  }
  void Clear() {
    Want({});
    Run(absl::Seconds(5));
  }
  const std::map<std::string, model::Volume>& Reported() const {
    return volumes_.report.info().volume_records;
  }
};

TEST_F(AgentVolumesTest, NoContainerIsCreatedBeforeTheStoreKnowsOfItsNewVolume) {
  volumes_.store_is_up = false;
  Want({Rows("a", 7)});
  Run(absl::Seconds(30));
  EXPECT_EQ(engine_.size(), 0u);
  volumes_.store_is_up = true;
  Run();
  EXPECT_TRUE(states_["a"].running);
  EXPECT_EQ(Reported().at("rows").generation, 7);
}

TEST_F(AgentVolumesTest, OfTwoHostsThatBeginAVolumeOnlyTheRecordedOneCreatesItsContainer) {
  volumes_.store_is_up = false;
  Want({Rows("a", 9)});
  Record("h2", 7);
  Run();
  EXPECT_EQ(states_["a"].message, "the data of rows is on h2");
  EXPECT_EQ(Reported().at("rows").host, "h2");
}

TEST_F(AgentVolumesTest, AVolumeThatTheEngineHasLostIsNotCreatedAgain) {
  Want({Rows("a", 7)});
  const testing::FakeEngine::Storage disk = engine_.SwapStorage({});
  containers_->Resync();
  Run();
  EXPECT_THAT(engine_.volumes(), IsEmpty());
  EXPECT_THAT(states_["a"].message, HasSubstr("--new-volume rows"));
  engine_.SwapStorage(disk);
  Run(absl::Seconds(5));
  EXPECT_TRUE(states_["a"].running);
}

TEST_F(AgentVolumesTest, AReinstalledHostLearnsFromTheRecordThatItHasLostAVolume) {
  Record("h1", 7);
  Want({Rows("a", 7)});
  EXPECT_TRUE(states_["a"].refused());
  Want({Rows("b", 8, 7)});
  EXPECT_TRUE(states_["b"].running);
}

TEST_F(AgentVolumesTest, AnOutdatedCopyIsRefusedEvenIfTheStoreForgetsTheNewerOne) {
  Want({Rows("a", 7)});
  Clear();
  Record("h2", 8);
  Record("h1", 7);
  Run();
  testing::FakeVolumes restarted(host_, engine_, files_);
  EXPECT_EQ(restarted.ledger.Known("rows")->host, "h2");
  Want({Rows("b")});
  EXPECT_EQ(states_["b"].message, "the data of rows is on h2");
}

TEST_F(AgentVolumesTest, AfterARestoreNoVolumeBeginsBeforeAllHostsHaveReported) {
  volumes_.Put(model::LiveKey("h1"), "{}");
  model::HostInfo other{.other_volumes = std::vector<std::string>(), .reporting_since = 5};
  volumes_.Put(model::InfoKey("h2"), model::ToJson(other));
  Run();
  volumes_.Put(model::LiveKey("h2"), "{}", true);
  Want({Rows("a", 9)});
  Run(absl::Minutes(30));
  EXPECT_THAT(states_["a"].message, HasSubstr("h2 has not reported yet whether it has rows"));
  Record("h2", 7);
  ++other.reporting_since;
  volumes_.Put(model::InfoKey("h2"), model::ToJson(other));
  Run(absl::Minutes(1));
  EXPECT_EQ(states_["a"].message, "the data of rows is on h2");
}

TEST_F(AgentVolumesTest, AVolumeThatAUserHasRemovedStartsEmptyWithoutAQuestion) {
  Want({Rows("a", 7)});
  Record("h1", 7);
  Clear();
  engine_.SwapStorage({});
  volumes_.ledger.MarkRemoved("rows");
  Want({Rows("b")});
  EXPECT_TRUE(states_["b"].running);
  EXPECT_GT(Reported().at("rows").generation, 7);
}

TEST_F(AgentVolumesTest, TheOutdatedCopyOfAnEphemeralVolumeIsDeleted) {
  Want({Rows("a", 7)});
  const std::string first = engine_.volumes().at("rows").TextOf("CreatedAt");
  Clear();
  model::Allocation again = Rows("b", 9, 7);
  again.volumes["rows"].ephemeral = true;
  Want({again});
  EXPECT_TRUE(states_["b"].running);
  EXPECT_NE(engine_.volumes().at("rows").TextOf("CreatedAt"), first);
}

TEST_F(AgentVolumesTest, ANewVolumeDoesNotBeginOnAnOutdatedCopyThatTheSchedulerHasMissed) {
  Want({Rows("a", 7)});
  Clear();
  Record("h2", 8);
  Want({Rows("b", 9, 8)});
  EXPECT_EQ(engine_.size(), 0u);
  EXPECT_THAT(states_["b"].message, HasSubstr("kvctl volume rm rows --host h1"));
}

TEST_F(AgentVolumesTest, ANewVolumeBeginsOnTheCopyOfAGlobalService) {
  model::Allocation shipper = Rows("a");
  shipper.slot.number = model::SlotId::kGlobal;
  Want({shipper});
  Clear();
  Record("h2", 8);
  Want({Rows("b", 9, 8)});
  EXPECT_TRUE(states_["b"].running);
}

TEST_F(AgentVolumesTest, TheVolumeOfAnInterruptedAttemptIsNotTakenForAnOutdatedCopy) {
  Record("h2", 8);
  engine_.TimeOutNext("/volumes/create");
  Want({Rows("a", 9, 8)});
  Run(absl::Seconds(30));
  EXPECT_TRUE(states_["a"].running);
}

TEST_F(AgentVolumesTest, AnotherApplicationCannotReplaceAVolumeAsEphemeral) {
  Want({Rows("a", 7)});
  const std::string first = engine_.volumes().at("rows").TextOf("CreatedAt");
  Clear();
  model::Allocation guest = Rows("b", 9, 7);
  guest.slot.service.app = model::AppId("blog");
  guest.volumes["rows"].ephemeral = true;
  Want({guest});
  EXPECT_THAT(states_["b"].message, HasSubstr("rows belongs to shop"));
  EXPECT_EQ(engine_.volumes().at("rows").TextOf("CreatedAt"), first);
}

TEST_F(AgentVolumesTest, AContainerStartsOnlyAfterTheFormerWriterOfItsVolumeHasStopped) {
  Want({Rows("a", 7)});
  Run(absl::Seconds(2));
  model::Allocation renamed = Rows("b");
  renamed.slot.service.name = "postgres";
  Want({renamed});
  Run(absl::Seconds(1));
  EXPECT_EQ(engine_.Find(kWeb)->status, "running") << "it is still being drained";
  EXPECT_EQ(engine_.Find("shop-postgres-1")->status, "created");
  Run(absl::Seconds(2));
  EXPECT_TRUE(states_["b"].running);
}

TEST_F(AgentVolumesTest, OfTwoAllocationsOfOneSlotOnlyOneRunsOnTheVolume) {
  std::vector<model::Allocation> both = {Rows("a", 7), Rows("b", 7)};
  for (model::Allocation& allocation : both) allocation.container_hash = "hash";
  Want(both);
  Run(absl::Seconds(10));
  EXPECT_NE(states_["a"].running, states_["b"].running);
  Clear();
}

TEST_F(AgentVolumesTest, AnExternalVolumeIsNeverCreated) {
  model::Allocation allocation = Rows("a");
  allocation.volumes["rows"].external = true;
  Want({allocation});
  EXPECT_THAT(engine_.volumes(), IsEmpty());
  EXPECT_EQ(states_["a"].message, "this host has no external volume rows");
}

TEST_F(AgentVolumesTest, TheVolumeOfAnImageIsReportedWithItsSlot) {
  engine_.images().Add("db", *ParseJson(R"({"Volumes":{"/rows":{}}})"));
  Want({Web("a", R"({"image":"db"})")});
  EXPECT_EQ(Reported().at("shop_web_1_rows").owner, Rows("a").slot);
  EXPECT_EQ(Reported().at("shop_web_1_rows").path, "/rows");
}

TEST_F(AgentVolumesTest, TwoVolumesOfAnImageDoNotBeginUnderOneName) {
  engine_.images().Add("db", *ParseJson(R"({"Volumes":{"/a/b":{},"/a_b":{}}})"));
  Want({Web("a", R"({"image":"db"})")});
  EXPECT_THAT(states_["a"].message, HasSubstr("would share the volume shop_web_1_a_b"));
  EXPECT_THAT(engine_.volumes(), IsEmpty());
}

TEST_F(AgentVolumesTest, TheAnonymousVolumeOfAJobGoesWithItsContainer) {
  model::Allocation job = Mounting("a", R"({"type":"volume","target":"/d"})");
  job.document_hash = model::kJobHash;
  Want({job});
  EXPECT_EQ(engine_.volumes().size(), 1u);
  Clear();
  EXPECT_THAT(engine_.volumes(), IsEmpty());
  EXPECT_THAT(Reported(), IsEmpty());
}

TEST_F(AgentVolumesTest, AHostPathIsCreatedOnlyIfTheSchedulerAllowsIt) {
  Want({Books("a")});
  EXPECT_EQ(states_["a"].message, "this host has no /srv/books");
  model::Allocation last_resort = Books("b");
  last_resort.create_host_paths = true;
  Want({last_resort});
  EXPECT_TRUE(host_.disk.Exists("/srv/books"));
  EXPECT_TRUE(states_["b"].running);
}

TEST_F(AgentVolumesTest, AHostPathThatHasVanishedIsCreatedNeitherForItsWriterNorForAReader) {
  model::Allocation writer = Books("a");
  writer.create_host_paths = true;
  Want({writer});
  Clear();
  host_.disk.RemoveAll("/srv/books");
  model::Allocation reader = Mounting(
      "b",
      R"({"type":"bind","source":"/srv/books/x","target":"/d","read_only":true,"bind":{"create_host_path":true}})");
  reader.slot.service.name = "reader";
  reader.create_host_paths = true;
  Want({writer, reader});
  EXPECT_FALSE(host_.disk.Exists("/srv/books"));
  EXPECT_THAT(states_["b"].message, HasSubstr("--new-volume shop/web/1:/srv/books"));
}

TEST_F(AgentVolumesTest, TheMountPointOfADiskThatIsNotMountedIsNotTakenForItsData) {
  ASSERT_TRUE(host_.disk.MakeDirectory("/srv/books", {}).ok());
  host_.disk.SetMounted("/srv/books");
  model::Allocation writer = Books("a");
  Want({writer});
  ASSERT_TRUE(host_.Finish(volumes_.volumes.List()).ok());
  host_.disk.SetMounted(std::nullopt);
  std::map<std::string, model::TaskStatus> after_reboot;
  const auto agent = StartAgent(after_reboot);
  agent->MarkInterrupted({writer.id});
  agent->Resync();
  agent->SetDesired(ById({writer}), Source::kStore);
  Run(absl::Seconds(5));
  EXPECT_EQ(engine_.Find(kWeb)->status, "exited");
  EXPECT_THAT(after_reboot["a"].message, HasSubstr("no longer has the data"));
  host_.disk.SetMounted("/srv/books");
  Run(absl::Seconds(20));
  EXPECT_TRUE(after_reboot["a"].ready());
}

TEST_F(AgentVolumesTest, AContainerThatReturnsWithTheEnginesDiskEndsTheFailureOfItsCreation) {
  engine_.FailNext("POST /containers/create", {400, R"({"message":"no disk"})"});
  Want({Rows("a", 7)});
  ASSERT_THAT(states_["a"].message, HasSubstr("no disk"));
  // A second agent stands in for the disk, and puts the running container into the engine.
  std::map<std::string, model::TaskStatus> ignored;
  const auto other = StartAgent(ignored);
  other->Resync();
  other->SetDesired(ById({Rows("a", 7)}), Source::kStore);
  Run();
  SendEvent(kWeb);
  Run(absl::Seconds(5));
  EXPECT_TRUE(states_["a"].ready()) << states_["a"].message;
}

TEST_F(AgentVolumesTest, ASubpathIsRefusedByAnEngineThatWouldMountTheWholeVolume) {
  const std::string mount =
      R"({"type":"volume","source":"rows","target":"/d","volume":{"subpath":"open"}})";
  containers_->SetEngine({.version = "20.10.24"});
  Want({Mounting("a", mount)});
  EXPECT_THAT(states_["a"].message, HasSubstr("needs Docker 26"));
  containers_->SetEngine({.version = "26.1.5"});
  Want({Mounting("b", mount)});
  EXPECT_THAT(ToJson(engine_.Find(kWeb)->body), HasSubstr(R"("Subpath":"open")"));
}

TEST_F(AgentVolumesTest, AnSelinuxLabelReachesTheEngine) {
  ASSERT_TRUE(host_.disk.MakeDirectory("/srv/a", {}).ok());
  Want({Mounting(
      "a",
      R"({"type":"bind","source":"/srv/a","target":"/d","read_only":true,"bind":{"selinux":"z"}})")});
  EXPECT_THAT(ToJson(engine_.Find(kWeb)->body), HasSubstr(R"("Binds":["/srv/a:/d:ro,z"])"));
}

// h1 is the target of moves. Each attempt to copy takes a minute.
class IncomingMovesTest : public testing::ContainersFixture, public agent::MoveReceiver {
 protected:
  using Result = client::Future<client::Done>;
  using Work = agent::SharedMoveWork;

  IncomingMovesTest() { moves_.SetReceiver(model::Move::Kind::kCopy, this); }

  // A move that still waited would leak its coroutine.
  void TearDown() override {
    model::ClusterView& view = volumes_.view;
    for (const auto& [id, count] : attempts_) {
      EXPECT_EQ(view.Apply(model::KeyFor<model::Move>({id}), nullptr, view.revision() + 1),
                absl::OkStatus());
    }
    moves_.Reconcile();
    Run(absl::Minutes(1));
  }

  Result Prepare(Work work) override {
    const bool breaks = ++attempts_[work->id] <= breaks_;
    KEELSON_AWAIT(host_.loop.Sleep(absl::Minutes(1)));
    work->bytes += bytes_per_attempt_;
    if (breaks) co_return absl::UnavailableError("the connection was lost");
    co_return client::Done();
  }
  Result Check(Work /*work*/) override { return host_.Ready(client::Done()); }
  Result Finish(Work /*work*/) override { return host_.Ready(client::Done()); }
  Result Commit(Work /*work*/) override { return host_.Ready(client::Done()); }
  Result Undo(Work /*work*/) override { return host_.Ready(client::Done()); }
  Result RemoveReplaced(Work /*work*/) override { return host_.Ready(client::Done()); }

  void Request(const std::string& id, const std::string& path) {
    model::Move move{.from = "h2", .to = "h1"};
    move.volumes["shop/" + id + "/1:" + path].next = {.host = "h1",
                                                      .owner = {{model::AppId("shop"), id}, 1},
                                                      .kind = model::DataKind::kHostPath,
                                                      .path = path,
                                                      .generation = 7};
    volumes_.Put(model::KeyFor<model::Move>({id}), ToJson(move));
    moves_.Reconcile();
    Run(absl::Hours(1));
  }

  int breaks_ = 0;
  int64_t bytes_per_attempt_ = 1000;
  std::map<std::string, int> attempts_;
  agent::Moves moves_{{host_.loop, volumes_.view, volumes_.local, volumes_.report,
                       volumes_.publisher, volumes_.ledger, volumes_.volumes, [] { return true; }},
                      host_.workers,
                      host_.disk,
                      "/data/moves.json"};
};

TEST_F(IncomingMovesTest, ALongCopyContinuesAfterEachShortInterruption) {
  breaks_ = 3;
  Request("a", "/srv/a");
  EXPECT_EQ(attempts_["a"], 4);
}

TEST_F(IncomingMovesTest, ACopyThatAlwaysBreaksIsGivenUp) {
  breaks_ = 1000;
  Request("a", "/srv/a");
  EXPECT_LT(attempts_["a"], 30);
  bytes_per_attempt_ = 0;
  Request("b", "/srv/b");
  EXPECT_EQ(attempts_["b"], 2);
}

TEST_F(IncomingMovesTest, TwoMovesDoNotFillOneHostPathAtTheSameTime) {
  Request("a", "/srv/rows");
  Request("b", "/srv/rows/b");
  EXPECT_EQ(attempts_["b"], 0);
  Request("c", "/srv/rows2");
  EXPECT_EQ(attempts_["c"], 1);
}

TEST(VolumeDiskTest, AHostPathBehindALinkOutOfTheCopiedTreeHasNotArrived) {
  std::string made = ::testing::TempDir() + "volume-disk-XXXXXX";
  const std::string root = std::filesystem::canonical(mkdtemp(made.data()));
  std::filesystem::create_directories(root + "/tree/plain");
  std::filesystem::create_directory_symlink("plain", root + "/tree/inward");
  std::filesystem::create_directory_symlink(root, root + "/tree/outward");
  std::filesystem::create_directory_symlink(root + "/absent", root + "/tree/dangling");
  const engine::Docker docker(root + "/unused.sock");
  const auto check = [&](const std::string& name) {
    const model::Volume record{.kind = model::DataKind::kHostPath, .path = root + "/tree/" + name};
    return agent::VolumeDisk(docker, root).CheckInside(name, record, {root + "/tree"}).ToString();
  };
  EXPECT_EQ(check("plain"), "OK");
  EXPECT_EQ(check("inward"), "OK");
  EXPECT_THAT(check("outward"), HasSubstr("leads out of the paths that move"));
  EXPECT_THAT(check("dangling"), HasSubstr("leads out of the paths that move"));
  std::filesystem::remove_all(root);
}

}  // namespace
}  // namespace keelson
